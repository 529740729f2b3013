// Command kubernetes-storage runs one exported test of k8s.io/apiserver/pkg/storage/testing against a fresh cluster.
// Without -case, it lists the cases.
package main

import (
	"flag"
	"fmt"
	"log"
	"maps"
	"slices"
	"strings"
	"testing"
)

func main() {
	testing.Init()
	endpoints := flag.String("endpoints", "", "host:port of each node, separated by commas")
	name := flag.String("case", "", "the case to run")
	flag.Parse()
	if *name == "" {
		fmt.Println(strings.Join(slices.Sorted(maps.Keys(cases)), "\n"))
		return
	}
	run, found := cases[*name]
	if !found {
		log.Fatalf("there is no case %s", *name)
	}
	test := func(t *testing.T) { run(t, strings.Split(*endpoints, ",")) }
	matchAll := func(_, _ string) (bool, error) { return true, nil }
	testing.Main(matchAll, []testing.InternalTest{{Name: *name, F: test}}, nil, nil)
}
