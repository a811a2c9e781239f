// Turns JSON into the arguments of a method.
package main

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"io"
	"iter"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/tags"
)

// A context and a writer for the trace are supplied. Missing arguments are zero values.
func arguments(method reflect.Type, given []json.RawMessage) (values []reflect.Value) {
	for i := range method.NumIn() {
		switch kind := method.In(i); {
		case kind == reflect.TypeFor[context.Context]():
			values = append(values, reflect.ValueOf(context.Background()))
		case kind == reflect.TypeFor[io.Writer]():
			values = append(values, reflect.ValueOf(&trace))
		case method.IsVariadic() && i == method.NumIn()-1:
			for _, raw := range given {
				values = append(values, argument(kind.Elem(), raw))
			}
		case len(given) == 0:
			values = append(values, reflect.Zero(kind))
		default:
			values, given = append(values, argument(kind, given[0])), given[1:]
		}
	}
	return values
}

// A string that starts with "<" is the XML of the argument.
func argument(kind reflect.Type, raw json.RawMessage) reflect.Value {
	if made := construct(kind, raw); made != nil {
		return reflect.ValueOf(made)
	}
	value := reflect.New(kind)
	var text string
	if json.Unmarshal(raw, &text) == nil && strings.HasPrefix(text, "<") {
		must(0, xml.Unmarshal([]byte(text), value.Interface()))
	} else {
		must(0, json.Unmarshal(raw, value.Interface()))
	}
	return value.Elem()
}

// construct makes the types that JSON cannot express. It returns nil for the others.
func construct(kind reflect.Type, raw json.RawMessage) any {
	switch kind {
	case reflect.TypeFor[io.Reader](), reflect.TypeFor[io.ReadSeeker]():
		return strings.NewReader(decode[string](raw))
	case reflect.TypeFor[[]byte]():
		return []byte(decode[string](raw))
	case reflect.TypeFor[*tags.Tags]():
		return must(tags.NewTags(decode[map[string]string](raw), true))
	case reflect.TypeFor[<-chan minio.ObjectInfo]():
		return channel(decode[[]minio.ObjectInfo](raw))
	case reflect.TypeFor[iter.Seq[minio.ObjectInfo]]():
		return slices.Values(decode[[]minio.ObjectInfo](raw))
	case reflect.TypeFor[<-chan minio.SnowballObject]():
		var objects []minio.SnowballObject
		for key, text := range decode[map[string]string](raw) {
			objects = append(objects, minio.SnowballObject{Key: key, Size: int64(len(text)), Content: strings.NewReader(text)})
		}
		return channel(objects)
	case reflect.TypeFor[*minio.PostPolicy]():
		fields, policy := decode[map[string]string](raw), minio.NewPostPolicy()
		must(0, policy.SetBucket(fields["bucket"]))
		must(0, policy.SetKey(fields["key"]))
		must(0, policy.SetContentType(fields["type"]))
		must(0, policy.SetExpires(time.Now().Add(time.Hour)))
		return policy
	}
	return nil
}

func decode[T any](raw json.RawMessage) (value T) {
	must(0, json.Unmarshal(raw, &value))
	return value
}

func channel[T any](items []T) <-chan T {
	made := make(chan T, len(items))
	for _, item := range items {
		made <- item
	}
	close(made)
	return made
}
