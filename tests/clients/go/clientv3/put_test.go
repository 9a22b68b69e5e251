package clientv3_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"strconv"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// With the arguments "put URL CA CERT KEY NAME VALUE", the program puts a key over mutual TLS.
// With "watch ADDRESS PREFIX REVISION", it prints a line "REVISION KEY" for each event.
func TestMain(m *testing.M) {
	if len(os.Args) == 5 && os.Args[1] == "watch" {
		printEvents(os.Args[2], os.Args[3], orExit(strconv.ParseInt(os.Args[4], 10, 64)))
	}
	if len(os.Args) != 8 || os.Args[1] != "put" {
		os.Exit(m.Run())
	}
	args := os.Args[2:]
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(orExit(os.ReadFile(args[1])))
	own := orExit(tls.LoadX509KeyPair(args[2], args[3]))
	client := orExit(clientv3.New(clientv3.Config{
		Endpoints: args[:1],
		TLS:       &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{own}},
	}))
	ctx, cancel := context.WithTimeout(context.Background(), waitMax)
	defer cancel()
	orExit(client.Put(ctx, args[4], args[5]))
}

func printEvents(address, prefix string, revision int64) {
	client := orExit(clientv3.New(clientv3.Config{Endpoints: []string{address}}))
	for response := range client.Watch(context.Background(), prefix, clientv3.WithPrefix(), clientv3.WithRev(revision)) {
		for _, event := range orExit(response.Events, response.Err()) {
			fmt.Println(event.Kv.ModRevision, string(event.Kv.Key))
		}
	}
	log.Fatal("the watch has ended")
}

func orExit[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
