// Writes, reads and watches keys through Skerry's HTTP API, with failover and safe retries.
// Usage: go run main.go ENDPOINT...
package main

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"
)

var endpoints = os.Args[1:]

// The timeout also ends a watch, which then resumes.
var client = http.Client{Timeout: 20 * time.Second}

func failOver() {
	endpoints = append(endpoints[1:], endpoints[0])
	time.Sleep(500 * time.Millisecond)
}

// send returns nil if the request should be repeated at the next endpoint.
func send(method, path, body string, header http.Header) io.ReadCloser {
	request, err := http.NewRequest(method, endpoints[0]+path, strings.NewReader(body))
	if err != nil {
		log.Fatal(err)
	}
	request.Header = header.Clone()
	if token := os.Getenv("SKERRY_ACCESS_TOKEN"); token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := client.Do(request)
	if err != nil {
		return nil
	}
	if response.StatusCode < 300 {
		return response.Body
	}
	defer response.Body.Close()
	if response.StatusCode < 500 && response.StatusCode != 429 {
		problem, _ := io.ReadAll(response.Body)
		log.Fatalf("%s", problem)
	}
	return nil
}

func call(method, path, body string) string {
	key := make([]byte, 16)
	if _, err := rand.Read(key); err != nil {
		log.Fatal(err)
	}
	header := http.Header{"Content-Type": {"application/json"}, "Idempotency-Key": {fmt.Sprintf("%x", key)}}
	for attempt := 0; attempt < 20; attempt++ {
		if response := send(method, path, body, header); response != nil {
			text, err := io.ReadAll(response)
			response.Close()
			if err == nil {
				return string(text)
			}
		}
		failOver()
	}
	panic("no endpoint served " + path)
}

func watch(prefix string, onChange func(string)) {
	for header := (http.Header{}); ; failOver() {
		stream := send("GET", "/v1/watch?prefix="+prefix+"&cursor=", "", header)
		if stream == nil {
			continue
		}
		lines, event := bufio.NewReader(stream), map[string]string{}
		for line, err := lines.ReadString('\n'); err == nil; line, err = lines.ReadString('\n') {
			if line != "\n" {
				name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
				event[name] = value
				continue
			}
			if event["data"] != "" && event["event"] == "" { // A named event is an error, and the stream ends.
				onChange(event["data"])
			}
			if id, ok := event["id"]; ok {
				header.Set("Last-Event-ID", id)
			}
			event = map[string]string{}
		}
		stream.Close()
	}
}

func main() {
	call("POST", "/v1/counter/starts?timeout=5000", `{"add": 1}`)
	call("PUT", "/v1/kv/app%2Fmode?timeout=5000", "fast")
	fmt.Println("app/mode =", call("GET", "/v1/kv/app%2Fmode?raw&timeout=5000", ""))
	watch("app%2F", func(change string) { fmt.Println(change) })
}
