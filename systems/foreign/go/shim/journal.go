package shim

// This file owns the journal: one file of records, each a line with a checksum. It is never compacted.

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
)

const (
	journalName = "journal"
	sumLength   = len("01234567 ")
)

// Journal stores records of the type R. After a crash it holds a prefix of them, with all that were synced.
type Journal[R any] struct {
	file *os.File
}

// OpenJournal passes each surviving record to replay, and returns the journal.
func OpenJournal[R any](replay func(R)) *Journal[R] {
	content, err := os.ReadFile("/" + journalName)
	if !errors.Is(err, fs.ErrNotExist) {
		Check(err)
	}
	end := 0
	for _, line := range bytes.SplitAfter(content, []byte("\n")) {
		// A torn or lost write ends the journal. Nothing after it was synced.
		if len(line) <= sumLength || !bytes.Equal(line, frame(line[sumLength:len(line)-1])) {
			break
		}
		replay(Decode[R](line[sumLength:]))
		end += len(line)
	}
	// What can be read need not be durable, and after a failed sync no other sync makes it so. A copy is.
	replace("/"+journalName, content[:end])
	file, err := os.OpenFile("/"+journalName, os.O_WRONLY|os.O_APPEND, 0)
	Check(err)
	return &Journal[R]{file}
}

// Append writes a record, which is not durable before a sync.
func (j *Journal[R]) Append(record R) {
	_, err := j.file.Write(frame(Encode(record)))
	Check(err)
}

// Sync makes all records durable. The whole node waits for it.
func (j *Journal[R]) Sync() {
	Check(j.file.Sync())
}

// SyncAside is like Sync, but other goroutines run meanwhile, as they would on a real machine.
func (j *Journal[R]) SyncAside() {
	_, err := Call("disk", Body{Type: "sync", File: journalName}, nil)
	Check(err)
}

func frame(record []byte) []byte {
	return fmt.Appendf(nil, "%08x %s\n", crc32.ChecksumIEEE(record), record)
}

// replace gives a file in the root directory new content, atomically and durably.
func replace(path string, content []byte) {
	Check(os.WriteFile(path+".new", content, 0o644))
	syncPath(path + ".new")
	Check(os.Rename(path+".new", path))
	syncPath("/")
}

func syncPath(path string) {
	file, err := os.Open(path)
	Check(err)
	Check(file.Sync())
	Check(file.Close())
}
