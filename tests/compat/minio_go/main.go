// Runs calls of minio-go and madmin-go by reflection, for test_minio_go.py.
// It reads a request as JSON and prints the outcome as JSON. A panic ends it with another status than 0.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"reflect"
	"strings"

	"github.com/minio/madmin-go/v3"
	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/tags"
)

type step struct {
	// Such as "PutObject", "Core.PutObject" or "Admin.AddUser".
	Method    string
	Arguments []json.RawMessage
}

type request struct {
	Host, Access, Secret string
	Port                 int
	// Without steps, the result is the list of methods.
	Steps []step
}

var trace bytes.Buffer

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// Core's methods are listed only if they are not those of the embedded Client.
func methods(clients map[string]any) (names []string) {
	for prefix, client := range clients {
		value := reflect.ValueOf(client)
		for i := range value.NumMethod() {
			name := value.Type().Method(i).Name
			embedded := reflect.ValueOf(clients[""]).MethodByName(name)
			if prefix != "Core." || !embedded.IsValid() || embedded.Type() != value.Method(i).Type() {
				names = append(names, prefix+name)
			}
		}
	}
	return names
}

// describe reads streams to their end, or only their first item. It returns the first error that it finds.
func describe(value reflect.Value, firstOnly bool) (any, error) {
	if value.IsZero() {
		return nil, nil
	}
	switch typed := value.Interface().(type) {
	case error:
		return nil, typed
	case io.Reader:
		content, err := io.ReadAll(typed)
		return string(content), err
	case []byte:
		return string(typed), nil
	case *url.URL:
		return typed.String(), nil
	case *tags.Tags:
		return typed.ToMap(), nil
	case context.CancelFunc:
		return "a function", nil
	case *credentials.CredContext:
		return typed.Endpoint, nil
	}
	if value.Kind() == reflect.Chan || value.Kind() == reflect.Func {
		return describeItems(value, firstOnly)
	}
	if value.Kind() == reflect.Struct {
		if field := value.FieldByName("Err"); field.IsValid() && !field.IsZero() {
			return describe(field, false)
		}
	}
	return value.Interface(), nil
}

func describeItems(stream reflect.Value, firstOnly bool) (items []any, err error) {
	add := func(value reflect.Value) bool {
		var item any
		item, err = describe(value, false)
		items = append(items, item)
		return err == nil && !firstOnly
	}
	if stream.Type().CanSeq2() {
		stream.Seq2()(func(item, failure reflect.Value) bool { return (failure.IsNil() || add(failure)) && add(item) })
	} else {
		stream.Seq()(add)
	}
	return items, err
}

func call(clients map[string]any, each step) (any, error) {
	name := each.Method[strings.Index(each.Method, ".")+1:]
	method := reflect.ValueOf(clients[strings.TrimSuffix(each.Method, name)]).MethodByName(name)
	outputs := method.Call(arguments(method.Type(), each.Arguments))
	if last := len(outputs) - 1; last >= 0 && outputs[last].Type() == reflect.TypeFor[error]() {
		if !outputs[last].IsNil() {
			return nil, outputs[last].Interface().(error)
		}
		outputs = outputs[:last]
	}
	results := make([]any, len(outputs))
	for i, output := range outputs {
		var err error
		if results[i], err = describe(output, strings.HasPrefix(name, "Listen")); err != nil {
			return nil, err
		}
	}
	if len(results) == 1 {
		return results[0], nil
	}
	return results, nil
}

func errorCode(err error) string {
	var s3 minio.ErrorResponse
	var admin madmin.ErrorResponse
	switch {
	case errors.As(err, &s3):
		return s3.Code
	case errors.As(err, &admin):
		return admin.Code
	}
	return "no code: " + err.Error()
}

func outcome(asked request) map[string]any {
	endpoint := fmt.Sprintf("%s:%d", asked.Host, asked.Port)
	keys := credentials.NewStaticV4(asked.Access, asked.Secret, "")
	client := must(minio.New(endpoint, &minio.Options{Creds: keys, TrailingHeaders: true}))
	admin := must(madmin.NewWithOptions(endpoint, &madmin.Options{Creds: keys}))
	clients := map[string]any{"": client, "Core.": &minio.Core{Client: client}, "Admin.": admin}
	if len(asked.Steps) == 0 {
		return map[string]any{"result": methods(clients)}
	}
	var result any
	for _, each := range asked.Steps {
		var err error
		if result, err = call(clients, each); err != nil {
			return map[string]any{"error": errorCode(err)}
		}
	}
	if trace.Len() > 0 {
		result = trace.String()
	}
	return map[string]any{"result": result}
}

func main() {
	var asked request
	must(0, json.NewDecoder(os.Stdin).Decode(&asked))
	must(0, json.NewEncoder(os.Stdout).Encode(outcome(asked)))
}
