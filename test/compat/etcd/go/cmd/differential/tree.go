package main

import (
	"encoding/json"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
)

// A tree is a parsed JSON object. gRPC responses are converted to this form too, so that both transports share one
// comparison, and a gateway response is compared with its exact field names and types.
type tree = map[string]any

var canonical = protojson.MarshalOptions{UseProtoNames: true}

func messageTree(message proto.Message) tree {
	return parse(must(canonical.Marshal(message)))
}

func treeOf(value any) tree {
	return parse(must(json.Marshal(value)))
}

func parse(text []byte) (parsed tree) {
	return *must(&parsed, json.Unmarshal(text, &parsed))
}

func child(parent tree, field string) tree {
	found, _ := parent[field].(tree)
	return found
}

func children(parent tree, field string) (found []tree) {
	list, _ := parent[field].([]any)
	for _, element := range list {
		object, _ := element.(tree)
		found = append(found, object)
	}
	return found
}

type mismatch struct {
	// The path of the field, without list indexes.
	field                            string
	reference, candidate             any
	referenceParent, candidateParent any
}

// Returns nil if the values are equal.
func firstMismatch(reference, candidate any) *mismatch {
	within := func(field string, found *mismatch) *mismatch {
		found.field = field + found.field
		if found.referenceParent == nil && field != "" {
			found.referenceParent, found.candidateParent = reference, candidate
		}
		return found
	}
	switch expected := reference.(type) {
	case tree:
		actual, isTree := candidate.(tree)
		if !isTree {
			break
		}
		fields := slices.AppendSeq(slices.Sorted(maps.Keys(expected)), maps.Keys(actual))
		for i, field := range fields {
			if _, compared := expected[field]; compared && i >= len(expected) {
				continue
			}
			if found := firstMismatch(expected[field], actual[field]); found != nil {
				return within("."+field, found)
			}
		}
		return nil
	case []any:
		actual, isList := candidate.([]any)
		if !isList {
			break
		}
		for i := range max(len(expected), len(actual)) {
			if found := firstMismatch(at(expected, i), at(actual, i)); found != nil {
				return within("", found)
			}
		}
		return nil
	default:
		if reference == candidate {
			return nil
		}
	}
	return &mismatch{reference: reference, candidate: candidate}
}

func at(list []any, index int) any {
	if index < len(list) {
		return list[index]
	}
	return nil
}

func show(value any) string {
	return abbreviate(string(must(json.Marshal(value))))
}

func abbreviate(text string) string {
	const lengthMax = 1200
	if len(text) > lengthMax {
		return text[:lengthMax] + "…"
	}
	return text
}
