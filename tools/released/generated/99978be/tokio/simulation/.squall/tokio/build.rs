fn main() {
    println!("cargo::rustc-env=SQUALL_DATE_OF_PATCH=2027-01-03T00:00:00Z");
}
