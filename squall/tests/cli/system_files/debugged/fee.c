// The shared library of `bank.c`.
long add_fee(long amount) {
    return amount + 100;
}
