//! A thread pays 1, 2, 3 and so on into an account.

fn deposit(balance: &mut i64, amount: i64) {
    let gross = amount + 100;
    *balance += gross;
}

fn pay() {
    let mut balance = 0;
    for amount in 1.. {
        std::thread::sleep(std::time::Duration::from_millis(20));
        deposit(&mut balance, amount);
    }
}

fn main() {
    let payer = std::thread::spawn(pay);
    println!("ready");
    payer.join().unwrap();
}
