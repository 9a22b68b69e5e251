// peer client|server - Go's x/crypto/ssh at the other end, with the user's ~/.ssh/id_ed25519.
//
// The client offers an echo at a hub, reaches it through the same hub, and prints what it saw. The
// server echoes on every channel of one session, on port 2222.
package main

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"net"
	"os"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

var common = ssh.Config{KeyExchanges: []string{"mlkem768x25519-sha256"}, RekeyThreshold: 1 << 19}

type stream interface {
	io.ReadWriter
	CloseWrite() error
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func send(to stream, from io.Reader) {
	must(io.Copy(to, from))
	to.CloseWrite()
}

func client(key ssh.Signer) {
	hub := must(ssh.Dial("tcp", "hub:22", &ssh.ClientConfig{
		Config:          common,
		User:            "tun",
		Auth:            []ssh.AuthMethod{ssh.PublicKeys(key)},
		HostKeyCallback: must(knownhosts.New("/etc/ssh/ssh_known_hosts")),
	}))
	listener := must(hub.Listen("tcp", "127.0.0.1:8001"))
	go func() {
		visitor := must(listener.Accept())
		send(visitor.(stream), visitor)
	}()
	sent := make([]byte, 1<<20)
	rand.Read(sent)
	echo := must(hub.Dial("tcp", "127.0.0.1:8001"))
	go send(echo.(stream), bytes.NewReader(sent))
	fmt.Println("echoed", bytes.Equal(must(io.ReadAll(echo)), sent))
	fmt.Println(hub.Dial("tcp", "localhost:7"))
}

func server(key ssh.Signer) {
	anybody := func(ssh.ConnMetadata, ssh.PublicKey) (*ssh.Permissions, error) { return nil, nil }
	config := &ssh.ServerConfig{Config: common, PublicKeyCallback: anybody}
	config.AddHostKey(key)
	listener := must(net.Listen("tcp", "127.0.0.1:2222"))
	fmt.Println("listening")
	_, channels, requests, err := ssh.NewServerConn(must(listener.Accept()), config)
	go ssh.DiscardRequests(must(requests, err))
	for offered := range channels {
		channel, requests, err := offered.Accept()
		go ssh.DiscardRequests(must(requests, err))
		go send(channel, channel)
	}
}

func main() {
	key := must(ssh.ParsePrivateKey(must(os.ReadFile(".ssh/id_ed25519"))))
	map[string]func(ssh.Signer){"client": client, "server": server}[os.Args[1]](key)
}
