// A client for tests/csi/run, which makes one call as a kubelet would:
//
//	kubelet SOCKET SERVICE.METHOD JSON
//
// It prints the response as JSON, or the error's code and message.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"

	_ "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
	_ "k8s.io/kubelet/pkg/apis/pluginregistration/v1"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: kubelet SOCKET SERVICE.METHOD JSON")
	}
	method := must(protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(os.Args[2]))).(protoreflect.MethodDescriptor)
	request, response := dynamicpb.NewMessage(method.Input()), dynamicpb.NewMessage(method.Output())
	must(request, protojson.Unmarshal([]byte(os.Args[3]), request))
	conn := must(grpc.NewClient("unix://"+os.Args[1], grpc.WithTransportCredentials(insecure.NewCredentials())))
	path := fmt.Sprintf("/%s/%s", method.Parent().FullName(), method.Name())
	if err := conn.Invoke(context.Background(), path, request, response); err != nil {
		s := status.Convert(err)
		fmt.Printf("%s\n", must(json.Marshal(map[string]string{"code": s.Code().String(), "message": s.Message()})))
		return
	}
	fmt.Printf("%s\n", must(protojson.Marshal(response)))
}
