// A goroutine pays 1, 2, 3 and so on into an account.
package main

import "time"

var balance int

func deposit(amount int) {
	gross := amount + 100
	balance += gross
}

func pay() {
	for amount := 1; ; amount++ {
		time.Sleep(20 * time.Millisecond)
		deposit(amount)
	}
}

func main() {
	go pay()
	println("ready")
	select {}
}
