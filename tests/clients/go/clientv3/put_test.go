package clientv3_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log"
	"os"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// With the arguments "put URL CA CERT KEY NAME VALUE", the program puts a key over mutual TLS.
func TestMain(m *testing.M) {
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

func orExit[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
