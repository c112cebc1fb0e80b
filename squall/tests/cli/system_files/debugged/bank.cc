// A thread pays 1, 2, 3 and so on into an account.
#include <chrono>
#include <iostream>
#include <thread>

struct Account {
    long balance = 0;

    void deposit(long amount) {
        long gross = amount + 100;
        balance += gross;
    }
};

static void pay() {
    Account account;
    for (long amount = 1;; amount++) {
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
        account.deposit(amount);
    }
}

int main() {
    std::thread payer(pay);
    std::cout << "ready" << std::endl;
    payer.join();
}
