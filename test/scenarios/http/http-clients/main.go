// What a Go program does with net/http alone. Argument: the address of a node.
package main

import (
	"bytes"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"strings"
)

type answer struct {
	Value   *string
	Outcome string
	Code    string
	Deleted int
}

func call(method, address string, body []byte, headers map[string]string) (*http.Response, answer, []byte) {
	request, err := http.NewRequest(method, address, bytes.NewReader(body))
	if err != nil {
		log.Fatal(err)
	}
	for name, value := range headers {
		request.Header.Set(name, value)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		log.Fatal(err)
	}
	defer response.Body.Close()
	all, err := io.ReadAll(response.Body)
	if err != nil {
		log.Fatal(err)
	}
	var decoded answer
	if strings.Contains(response.Header.Get("Content-Type"), "json") {
		if err := json.Unmarshal(all, &decoded); err != nil {
			log.Fatal(err)
		}
	}
	return response, decoded, all
}

func check(what string, holds bool) {
	if !holds {
		log.Fatalf("not so: %s", what)
	}
}

func main() {
	kv := os.Args[1] + "/v1/kv"
	at := func(key string) string { return kv + "/" + url.PathEscape("go/"+key) }
	odd := at("a b/../é?#%2F+&=")
	inJSON := map[string]string{"Content-Type": "application/json"}

	settings := []byte("{\"port\": 1.10}")
	response, _, _ := call(http.MethodPut, odd, settings, inJSON)
	check("JSON is taken", response.StatusCode == http.StatusOK)
	read, decoded, _ := call(http.MethodGet, odd, nil, nil)
	check("it comes back as it was", decoded.Value != nil && *decoded.Value == string(settings))
	_, _, raw := call(http.MethodGet, odd+"?raw", nil, nil)
	check("so it does alone", bytes.Equal(raw, settings))

	_, missing, _ := call(http.MethodGet, at("none"), nil, nil)
	check("a missing key has no value", missing.Value == nil)
	head, err := http.Head(odd)
	check("HEAD has the tag", err == nil && head.Header.Get("ETag") == read.Header.Get("ETag"))

	condition := map[string]string{"If-Match": read.Header.Get("ETag")}
	response, _, _ = call(http.MethodPut, odd, []byte("2"), condition)
	check("a write with the tag", response.StatusCode == http.StatusOK)
	response, decoded, _ = call(http.MethodPut, odd, []byte("3"), condition)
	check("a write with an old tag", response.StatusCode == http.StatusPreconditionFailed && decoded.Code != "")

	response, decoded, _ = call(http.MethodPost, odd+"/swap", []byte(`{"newValue": "b", "oldValue": "a"}`), inJSON)
	check("a swap of another value", response.StatusCode == http.StatusConflict && decoded.Outcome == "refused")
	_, decoded, _ = call(http.MethodDelete, kv+"?prefix="+url.QueryEscape("go/"), nil, nil)
	check("all keys are deleted", decoded.Deleted == 1)
}
