// Oracle converts with the code of Docker's engine. It answers each JSON request on its input with one on its output.
package main

import (
	"encoding/json"
	"log"
	"os"

	"github.com/docker/docker/daemon/cluster/convert"
	"github.com/gogo/protobuf/proto"
)

type conversion func([]byte) ([]byte, error)

type message[T any] interface {
	*T
	proto.Message
}

// show goes from protobuf to JSON.
func show[A, B any, M message[A]](f func(A) (B, error)) conversion {
	return func(data []byte) ([]byte, error) {
		var in A
		if err := proto.Unmarshal(data, M(&in)); err != nil {
			return nil, err
		}
		out, err := f(in)
		if err != nil {
			return nil, err
		}
		return json.Marshal(out)
	}
}

// read goes from JSON to protobuf.
func read[A, B any, M message[B]](f func(A) (B, error)) conversion {
	return func(data []byte) ([]byte, error) {
		var in A
		if err := json.Unmarshal(data, &in); err != nil {
			return nil, err
		}
		out, err := f(in)
		if err != nil {
			return nil, err
		}
		return proto.Marshal(M(&out))
	}
}

func sure[A, B any](f func(A) B) func(A) (B, error) {
	return func(a A) (B, error) { return f(a), nil }
}

func byValue[A, B any](f func(*A) B) func(A) (B, error) {
	return func(a A) (B, error) { return f(&a), nil }
}

func main() {
	conversions := map[string]conversion{
		"Service": show(convert.ServiceFromGRPC), "ServiceSpec": read(convert.ServiceSpecToGRPC),
		"Node": show(sure(convert.NodeFromGRPC)), "NodeSpec": read(convert.NodeSpecToGRPC),
		"Cluster": show(sure(convert.SwarmFromGRPC)), "ClusterSpec": read(convert.SwarmSpecToGRPC),
		"Secret": show(byValue(convert.SecretFromGRPC)), "SecretSpec": read(sure(convert.SecretSpecToGRPC)),
		"Config": show(byValue(convert.ConfigFromGRPC)), "ConfigSpec": read(sure(convert.ConfigSpecToGRPC)),
		"Network": show(sure(convert.BasicNetworkFromGRPC)), "NetworkSpec": read(sure(convert.BasicNetworkCreateToGRPC)),
		"Task": show(convert.TaskFromGRPC),
	}
	for in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); in.More(); {
		var call struct {
			Kind, Refusal string
			Data          []byte
		}
		err := in.Decode(&call)
		if err != nil {
			log.Fatal(err)
		}
		if call.Data, err = conversions[call.Kind](call.Data); err != nil {
			call.Refusal = err.Error()
		}
		if err := out.Encode(call); err != nil {
			log.Fatal(err)
		}
	}
}
