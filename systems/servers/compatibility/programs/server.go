// A durable store on net/http, with a file for each key. `GET /KEY` reads and `PUT /KEY` writes.
package main

import (
	"errors"
	"io"
	"io/fs"
	"log"
	"net/http"
	"os"
	"sync"
	"time"
)

// Held until a write is durable, so that no read sees a value that a power cut could take back.
var lock sync.Mutex

type link struct {
	next    *link
	payload [248]byte
}

var garbage *link

// makeGarbage drops a list of 1 MiB ten times a second, so that the collector runs a few times a second.
func makeGarbage() {
	for range time.Tick(100 * time.Millisecond) {
		garbage = nil
		for range 4096 {
			garbage = &link{next: garbage}
		}
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func syncPath(path string) {
	file, err := os.Open(path)
	must(err)
	must(file.Sync())
	must(file.Close())
}

func read(response http.ResponseWriter, request *http.Request) {
	lock.Lock()
	defer lock.Unlock()
	value, err := os.ReadFile(request.PathValue("key") + ".value")
	if errors.Is(err, fs.ErrNotExist) {
		http.NotFound(response, request)
		return
	}
	must(err)
	if _, err := response.Write(value); err != nil {
		log.Print(err)
	}
}

func write(response http.ResponseWriter, request *http.Request) {
	value, err := io.ReadAll(request.Body)
	if err != nil {
		http.Error(response, err.Error(), http.StatusBadRequest)
		return
	}
	lock.Lock()
	defer lock.Unlock()
	must(os.WriteFile("next", value, 0o600))
	syncPath("next")
	must(os.Rename("next", request.PathValue("key")+".value"))
	syncPath(".")
}

func main() {
	// The process before may have been killed between a rename and its sync.
	syncPath(".")
	go makeGarbage()
	http.HandleFunc("GET /{key}", read)
	http.HandleFunc("PUT /{key}", write)
	log.Fatal(http.ListenAndServe(":7000", nil))
}
