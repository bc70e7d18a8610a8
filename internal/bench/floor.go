package main

import (
	"crypto/tls"
	"encoding/json"
	"log"
	"net"
	"os"
	"sync"
	"time"
)

// floorCommand is the subcommand with which this program starts itself as the "floor" server. That
// minimal server only writes bytes, so its CPU use is a lower bound for any server that pushes the
// same bytes.
const floorCommand = "serve-floor"

// floorInterval is the duration of a part.
const floorInterval = 200 * time.Millisecond

type floorConfig struct {
	Addr  string
	PEM   string // file with a certificate and its key; empty for plain TCP
	Bytes int    // per write
}

// runFloor runs the floor server and never returns if this process was started with floorCommand.
// Otherwise it returns at once.
func runFloor() {
	if len(os.Args) == 3 && os.Args[1] == floorCommand {
		log.Fatal(serveFloor(os.Args[2]))
	}
}

// serveFloor does the minimum work of a push server: one write per connection and part. It returns
// only if it fails.
func serveFloor(configFile string) error {
	var config floorConfig
	text, err := os.ReadFile(configFile)
	if err == nil {
		err = json.Unmarshal(text, &config)
	}
	if err != nil {
		return err
	}
	listener, err := net.Listen("tcp", config.Addr)
	if err != nil {
		return err
	}
	if config.PEM != "" {
		pair, err := tls.LoadX509KeyPair(config.PEM, config.PEM)
		if err != nil {
			return err
		}
		listener = tls.NewListener(listener, &tls.Config{Certificates: []tls.Certificate{pair}})
	}
	part, due := make([]byte, config.Bytes), sync.NewCond(new(sync.Mutex))
	go func() {
		for range time.Tick(floorInterval) {
			due.Broadcast()
		}
	}()
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer conn.Close()
			for {
				if _, err := conn.Write(part); err != nil {
					return
				}
				// Wait for the next tick, which wakes all connections together.
				due.L.Lock()
				due.Wait()
				due.L.Unlock()
			}
		}()
	}
}
