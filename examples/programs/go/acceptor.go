// The acceptor of paxos.go, and the file in which its promises survive a crash. The file is never compacted.

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"log"
	"os"
	"sync"
)

type proposal struct {
	Key, Ballot int
	Value       any
}

// register is all that an acceptor knows of a key: two ballots, and the value that came with the second.
type register struct {
	Key, Promised, Accepted int
	Value                   any
}

type vote struct {
	Granted bool
	register
}

type acceptor struct {
	mutex     sync.Mutex
	registers map[int]register
	file      *os.File
}

// openAcceptor recovers the last whole record of each key. A damaged one was never synced, and so never answered for.
func openAcceptor() *acceptor {
	file, err := os.OpenFile("promises", os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	check(err)
	directory, err := os.Open(".")
	check(err)
	defer directory.Close()
	check(directory.Sync())
	content, err := io.ReadAll(file)
	check(err)
	a := &acceptor{registers: map[int]register{}, file: file}
	for _, line := range bytes.Split(content, []byte("\n")) {
		var r register
		if sum, text, _ := bytes.Cut(line, []byte(" ")); string(sum) == checksum(text) {
			check(json.Unmarshal(text, &r))
			a.registers[r.Key] = r
		}
	}
	if len(content) > 0 {
		log.Printf("recovered %+v", a.registers)
	}
	return a
}

func (a *acceptor) look(key int) register {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	return a.registers[key]
}

// vote answers `prepare` or `accept`. It promises no ballot twice, so a proposer cannot reuse one after a crash.
func (a *acceptor) vote(phase string, p proposal) vote {
	a.mutex.Lock()
	defer a.mutex.Unlock()
	r := a.registers[p.Key]
	switch {
	case phase == "prepare" && p.Ballot > r.Promised:
		r = register{p.Key, p.Ballot, r.Accepted, r.Value}
	case phase == "accept" && p.Ballot >= r.Promised:
		r = register{p.Key, p.Ballot, p.Ballot, p.Value}
	default:
		return vote{false, r}
	}
	a.save(r)
	return vote{true, r}
}

func (a *acceptor) save(r register) {
	text, err := json.Marshal(r)
	check(err)
	// The first line feed parts this record from a torn one before it.
	_, err = fmt.Fprintf(a.file, "\n%s %s\n", checksum(text), text)
	check(err)
	// BUG, if unsynced: the vote leaves while its record is only in the page cache.
	if !unsynced {
		check(a.file.Sync())
	}
	a.registers[r.Key] = r
}

func checksum(text []byte) string {
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE(text))
}

// check stops the node at an error of its disk, since nobody knows what the file holds after one.
func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
