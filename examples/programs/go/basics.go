// The workloads echo and unique-ids, whose nodes never talk to each other.

package main

import (
	"log"
	"sync"
	"time"

	"example/node/protocol"
)

func serveEcho(n *protocol.Node) {
	var mutex sync.Mutex
	var buffer []byte
	protocol.Handle(n, "echo", func(request struct{ Echo string }) (body, error) {
		mutex.Lock()
		defer mutex.Unlock()
		if broken && len(request.Echo) < len(buffer) {
			// BUG: the buffer keeps its length, and so the end of a longer text.
			copy(buffer, request.Echo)
		} else {
			buffer = append(buffer[:0], request.Echo...)
		}
		return body{"echo": string(buffer)}, nil
	})
}

// serveIDs hands out IDs from blocks, each of which it reserves with one timestamp of lin-tso.
func serveIDs(n *protocol.Node) {
	const blockSize = 100
	var mutex sync.Mutex
	var next int64
	protocol.Handle(n, "generate", func(struct{}) (body, error) {
		mutex.Lock()
		defer mutex.Unlock()
		if next%blockSize == 0 {
			var block struct{ TS int64 }
			if broken {
				// BUG: the clock saves a call, but two nodes can read the same second from it.
				block.TS = time.Now().Unix()
			} else if err := n.Call("lin-tso", "ts", nil, &block); err != nil {
				return nil, err
			}
			next = block.TS * blockSize
			log.Printf("reserved the IDs from %d", next)
		}
		next++
		return body{"id": next - 1}, nil
	})
}
