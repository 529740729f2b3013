// Watches a configuration file as viper's documentation recommends, and prints the release at every reload.
package main

import (
	"fmt"
	"io"
	"log"
	"os"

	"github.com/fsnotify/fsnotify"
	"github.com/spf13/viper"
)

func main() {
	viper.SetConfigFile(os.Args[1])
	if err := viper.ReadInConfig(); err != nil {
		log.Fatal(err)
	}
	first := viper.GetString("flags.release.defaultVariant")
	viper.OnConfigChange(func(fsnotify.Event) { fmt.Println(viper.GetString("flags.release.defaultVariant")) })
	viper.WatchConfig()
	fmt.Println(first)
	_, _ = io.Copy(io.Discard, os.Stdin)
}
