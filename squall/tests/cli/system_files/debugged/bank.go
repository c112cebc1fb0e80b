// A goroutine pays 1, 2, 3 and so on into an account. With an argument, it panics.
package main

import (
	"os"
	"time"
)

var balance int

func deposit(amount int) {
	gross := amount + 100
	balance += gross
}

func pay() {
	for amount := 1; ; amount++ {
		if amount == 5 && len(os.Args) > 1 {
			var nowhere *int
			*nowhere = amount
		}
		time.Sleep(20 * time.Millisecond)
		deposit(amount)
	}
}

func main() {
	go pay()
	println("ready")
	select {}
}
