# `make` lists the targets of daily use, and `make help-more` the others.
.DEFAULT_GOAL := help
# No target is a file.
.PHONY: $(shell sed -n 's/^\([a-z-]*\):.*/\1/p' Makefile)

# Settings that you have exported for your own runs must not change the demo or the tests. These five are meant for them.
FOR_TESTS = SQUALL_BINARY SQUALL_FREEZE SQUALL_PUBLIC PROPTEST_RNG_SEED PROPTEST_RNG_ALGORITHM
SETTINGS := $(filter-out $(FOR_TESTS),$(filter SQUALL_% PROPTEST_%,$(.VARIABLES)))
WITHOUT_SETTINGS = $(if $(SETTINGS),env $(addprefix -u ,$(SETTINGS)))

# No test fails by chance. `.ci/run --all` draws other cases each time.
test test-rest test-slow test-queue test-programs test-tokio: export PROPTEST_RNG_SEED ?= 1
# Unoptimised, the default generator takes a noticeable part of the property tests' time.
test test-rest test-slow test-queue test-programs test-tokio: export PROPTEST_RNG_ALGORITHM = xs

DAILY = demo|test|test-rest|test-programs|test-tokio|lint|sweep|cluster|bench|package|ci
DESCRIBED = grep -E '^[a-z-]+:.*\#\# ' $(MAKEFILE_LIST)
AS_TABLE = awk -F ':.*\#\# ' '{printf "  make %-16s %s\n", $$1, $$2}'

help:
	@$(DESCRIBED) | grep -E '^($(DAILY)):' | $(AS_TABLE)
	@printf '\n`make help-more` lists the other targets.\n'

help-more:
	@$(DESCRIBED) | grep -Ev '^($(DAILY)):' | $(AS_TABLE)

# These flags overrule the profile's level for each crate. Level 0 alone would turn debug assertions on. Without lints,
# and with each crate in one piece, the compiler has less to do.
DEMO_FLAGS = -C opt-level=0 -C debug-assertions=off -C codegen-units=1 --cap-lints allow

demo: ## from a fresh clone: run a seed under faults, then find, shrink, replay and explain a planted bug
	RUSTFLAGS="$$RUSTFLAGS $(DEMO_FLAGS)" cargo build --profile demo --no-default-features --features bugs
	@$(WITHOUT_SETTINGS) tools/demo "$${CARGO_TARGET_DIR:-target}/demo/squall"

NO_TOKIO = --exclude squall-tokio --exclude squall-tokio-core --exclude squall-tokio-sim --exclude squall-libc --exclude raft-server --exclude kv-server --exclude kv-server-simulated --exclude notes
WITH_TOKIO = --workspace --exclude squall-queue --exclude squall-program
CARGO_TEST = $(WITHOUT_SETTINGS) INNER_WRAPPER="$(RUSTC_WRAPPER)" RUSTC_WRAPPER="$(CURDIR)/tools/rustc-for-tests" \
    cargo test --no-fail-fast --config 'target."cfg(all())".runner = ["tools/run-test"]'
TEST = $(CARGO_TEST) $(WITH_TOKIO) $(NO_TOKIO)

SLOW = $(shell grep '^[a-z]' .ci/slow-tests)
NOT_SLOW = -- $(addprefix --skip ,$(SLOW))

# CI sets this to nothing, because it has already built all tests with the whole profile.
LESS_OPTIMISED = --config .ci/first-tier.toml
# With these two packages, each crate gets the features that it has in $(TEST), so later targets can reuse it.
FIRST_TIER = TEST_TIER=first $(CARGO_TEST) $(LESS_OPTIMISED) -p squall-cli -p same-features
FIRST_LIBRARIES = $(shell awk '/^[a-z]/ && $$2 == "lib" { print "-p", $$1 }' .ci/first-tier)
FIRST_PROGRAMS = $(shell awk '/^[a-z]/ && $$2 != "lib" { print "-p", $$1, "--test", $$2 }' .ci/first-tier)

test: ## the first tier, in .ci/first-tier, which tests each part of Squall (or any tests that ARGS give cargo)
ifdef ARGS
	@echo "cargo test $(ARGS)"
	@$(TEST) $(ARGS)
else
	@echo "cargo test with .ci/first-tier"
	@# Two commands, because `--lib` would compile the unit tests of all these packages.
	@$(FIRST_TIER) $(FIRST_PROGRAMS) $(NOT_SLOW); programs=$$?; \
	    $(FIRST_TIER) $(FIRST_LIBRARIES) --lib $(NOT_SLOW) && exit $$programs
endif

test-rest: ## all other tests but the slow ones, and those of the queue, programs and Tokio
	@echo "cargo test without .ci/first-tier and .ci/slow-tests"
	@TEST_TIER=rest $(TEST) $(NOT_SLOW)

test-slow: ## the tests in .ci/slow-tests
	$(TEST) --tests -- $(SLOW)

test-queue: ## the tests of the queue and its commands, which compile SQLite and a client of PostgreSQL
	$(CARGO_TEST) --workspace $(NO_TOKIO) --features squall-cli/queue --test queue
	$(CARGO_TEST) -p squall-queue -p squall-cli -p same-features --features squall-cli/queue --lib
	$(CARGO_TEST) --workspace $(NO_TOKIO) --features squall-cli/queue --test cli --test guide -- queue fleets

PROGRAMS = $(CARGO_TEST) --workspace --exclude squall-queue $(NO_TOKIO) --features squall-cli/programs
# A copy, because the next `make test` puts a binary without the feature in its place.
PROGRAMS_SQUALL = $(CURDIR)/target/programs/squall

test-programs: ## the tests of `--program`, which compile wasmtime (needs python3 and Node.js 26)
	$(PROGRAMS) --no-run --test guide
	install -D "$${CARGO_TARGET_DIR:-target}/debug/squall" $(PROGRAMS_SQUALL)
	SQUALL_BINARY=$(PROGRAMS_SQUALL) $(PROGRAMS) --test program-suite $(ARGS)
	$(PROGRAMS) --lib -- guest::step_meter:: node::services:: node::setup::

programs: test-programs ## those, the examples in Go and Python, the guide's chapter and two Raft libraries (needs Go, and Debian's golang-github-hashicorp-raft-dev and golang-etcd-server-dev)
	examples/programs/test $(PROGRAMS_SQUALL) target/programs/examples
	tools/run-released-nodes $(PROGRAMS_SQUALL) target/programs/released
	$(PROGRAMS) --test guide -- --ignored programs
	systems/foreign/go/test $(PROGRAMS_SQUALL) target/programs/libraries

test-tokio: ## the tests of Tokio nodes, of `squall new tokio` and of the server, real and simulated, which compile Tokio and hyper
	$(CARGO_TEST) $(WITH_TOKIO) --test tokio-suite --test server-suite --test simulated-suite --test soundness
	cargo build $(WITH_TOKIO) --example simulate
	$(CARGO_TEST) $(WITH_TOKIO) --test guide --test cli -- --ignored tokio

test-servers: ## run etcd, Redis, PostgreSQL and other real servers on the simulated Linux (ROWS for some; it names the packages that it needs)
	cargo build -p squall-cli
	systems/servers/compatibility/test "$${CARGO_TARGET_DIR:-target}/debug/squall" target/servers $(ROWS)

test-system-files: ## test the starter, the guide and the examples of system files (needs gdb, and the packages that they name)
	$(TEST) --test cli -- --ignored system_files $(ARGS)
	$(TEST) --test places -- --ignored $(ARGS)

test-sdks: ## run Antithesis's SDKs for Python and Rust from a system file (needs pip)
	cargo build -p squall-cli
	systems/servers/sdks/test "$${CARGO_TARGET_DIR:-target}/debug/squall" target/sdks

test-patch: ## run axum, reqwest, tonic, tokio-util and rustls under the patch of `squall new tokio` (ten minutes of CPU)
	cargo build -p squall-cli
	systems/tokio/stock/test "$${CARGO_TARGET_DIR:-target}/debug/squall" target/stock

test-durable: ## sweep a binary on redb, SQLite and a plain log, with and without their syncs (RUNS=1000 of each, twice)
	cargo build -p squall-cli
	systems/tokio/durable/test "$${CARGO_TARGET_DIR:-target}/debug/squall" target/durable $(RUNS)

cluster: ## run three servers on the loopback interface until Ctrl-C, with their data in target/cluster
	cargo build -p kv-server
	examples/server/cluster "$${CARGO_TARGET_DIR:-target}/debug/kv-server" target/cluster

drill-server: ## kill, pause and restart real servers for half a minute, and check what their clients saw
	cargo build -p kv-server -p squall-cli
	examples/server/drill "$${CARGO_TARGET_DIR:-target}/debug/kv-server" "$${CARGO_TARGET_DIR:-target}/debug/squall" target/drills/server

test-public: ## test against public histories and conformance files, in SQUALL_PUBLIC=DIR
	SQUALL_PUBLIC="$(abspath $(SQUALL_PUBLIC))" $(TEST) --test suite -- --ignored public_

server-outputs: ## rewrite the output of real servers in README and the guide (needs redis-server)
	SNAPSHOTS=overwrite $(TEST) --test guide -- --ignored --exact readme servers

test-guide: ## test README and the pages of the guide that need Redis, jq, python3, or the program of examples/my-store
	$(TEST) --no-run --test simulation
	$(TEST) --test guide -- --ignored --skip fleets --skip programs --skip tokio

outside: ## test a crate outside the workspace, and the mutation tool
	cargo clippy --manifest-path examples/outside/Cargo.toml --target-dir target/apart --all-targets -- -D warnings
	cargo test --manifest-path examples/outside/Cargo.toml --target-dir target/apart
	cargo test --manifest-path tools/mutants/Cargo.toml --target-dir target/apart

foreign: ## run the tests and a short sweep of the third-party consensus crates (needs protoc: Debian's protobuf-compiler)
	@command -v protoc >/dev/null || { echo "no protoc: apt-get install protobuf-compiler"; exit 1; }
	cargo fmt --manifest-path systems/foreign/Cargo.toml --all --check
	cargo clippy --manifest-path systems/foreign/Cargo.toml --target-dir target/apart --all-targets -- -D warnings
	cargo test --manifest-path systems/foreign/Cargo.toml --target-dir target/apart
	cargo test --manifest-path systems/foreign/openraft/defects/Cargo.toml --target-dir target/apart
	cargo build --all-targets --manifest-path systems/foreign/Cargo.toml --target-dir target/apart
	target/apart/debug/raft-rs sweep --seeds 0..1 --out target/apart/sweeps/raft-rs
	target/apart/debug/omnipaxos-kv sweep --seeds 0..1 --out target/apart/sweeps/omnipaxos
	target/apart/debug/noraft-kv sweep --seeds 0..1 --out target/apart/sweeps/noraft
	target/apart/debug/openraft-kv sweep operator --seeds 0..1 --out target/apart/sweeps/openraft
	target/apart/debug/quepaxa-kv sweep --seeds 0..1 --out target/apart/sweeps/quepaxa

foreign-campaign: ## sweep each of those crates with RUNS runs of a release build (needs protoc; about 50 runs a CPU-second)
	systems/foreign/campaign/run $(or $(RUNS),4000)

truth: ## check the explanations of 100 seeds per scenario and one failure per planted bug against what happened (an hour or so)
	cargo test --release -p squall-cli --test truth -- --ignored --nocapture --test-threads 1

test-fleet: ## sweeps on Slurm, PostgreSQL and SQLite under faults, and a campaign over commits (needs root and Debian's slurmctld, slurmd, slurm-client, munge, postgresql, pgbouncer and openssl)
	cargo build -p squall-cli --features queue
	fleet/drills/slurm "$${CARGO_TARGET_DIR:-target}/debug/squall" target/drills
	fleet/drills/queue "$${CARGO_TARGET_DIR:-target}/debug/squall" target/drills postgres
	fleet/drills/queue "$${CARGO_TARGET_DIR:-target}/debug/squall" target/drills sqlite
	fleet/drills/tls "$${CARGO_TARGET_DIR:-target}/debug/squall" target/drills
	fleet/drills/crowd "$${CARGO_TARGET_DIR:-target}/debug/squall" target/drills
	fleet/drills/nights target/drills

test-page: ## test the `squall view` page in headless Chromium (needs Node.js 26, npm and Debian's chromium, or CHROMIUM=path)
	@test -x "$${CHROMIUM:-/usr/bin/chromium}" || { echo "no chromium: apt-get install chromium, or set CHROMIUM"; exit 1; }
	$(if $(SQUALL_BINARY),,cargo build -p squall-cli)
	npm install --silent --no-audit --no-fund --prefix target/page playwright-core@1
	node squall/tests/page/test.mjs "$${SQUALL_BINARY:-$${CARGO_TARGET_DIR:-target}/debug/squall}" target/page

picture: ## regenerate the pictures of the README and the guide (needs what test-page needs, redis-server and python3-redis)
	cargo build -p squall-cli
	npm install --silent --no-audit --no-fund --prefix target/page playwright-core@1
	node squall/tests/page/picture.mjs "$${CARGO_TARGET_DIR:-target}/debug/squall" target/page docs

lint: ## formatting, and clippy with warnings denied
	tools/lint format
	cargo clippy --workspace --all-targets --features squall-cli/queue,squall-cli/programs -- -D warnings
	cargo clippy -p raft-core -- -D warnings

lint-sources: ## formatting, and the lints and types of all other languages (tools/lint names what each needs)
	tools/lint format shell c go java python javascript

lint-more: ## clippy without the default features, and the documentation
	tools/lint features

lint-tools: ## lint the tools outside the workspace (needs a C++ compiler)
	tools/lint tools

fuzz: ## fuzz the readers of histories, traces, frames and system files for a minute (needs a C++ compiler)
	tools/fuzz/run

no-std: ## proof that raft-core needs no standard library
	cargo check --manifest-path raft-core/no-std/Cargo.toml --target-dir target/no-std

sweep: ## every built-in scenario for two minutes on all cores
	cargo run --release -- sweep --time 120s

drills: ## check that no finding is lost to kills, signals, full disks or a failure of any write call (about twenty minutes)
	cargo test -p squall-cli --test cli -- --ignored --nocapture --test-threads 1 drills:: faults::

bench: ## throughput per CPU-second, in turns with raft-rs (needs protoc) and with AGAINST=another/squall-bench; the codec; the checker
	cargo build --release --manifest-path tools/bench/peer/Cargo.toml --target-dir target/apart
	cargo run --profile dist -p squall-bench -- time --against target/apart/release/raft-rs-peer $(addprefix --against ,$(AGAINST)) $(ARGS)
	cargo bench -p raft-core --bench wire --features serde,wire-lz4,wire-zstd
	cargo bench -p checker --bench linearizability -- smoke

bench-programs: ## events a CPU-second of a Go module and of a Python child (needs Go and jq)
	cargo build -p squall-cli --features programs
	tools/bench/programs/run "$${CARGO_TARGET_DIR:-target}/debug/squall" target/programs/bench

RETRIES = target/retries/current

retries-binaries:
	cargo build -p squall-cli --features programs
	install -D "$${CARGO_TARGET_DIR:-target}/debug/squall" $(RETRIES)/squall
	cp Cargo.lock tools/retries
	cargo build --manifest-path tools/retries/Cargo.toml --target-dir target/retries/build --bins --test services \
	    --message-format json-render-diagnostics >$(RETRIES)/built.json
	install target/retries/build/debug/retries $(RETRIES)/machines
	install "$$(jq -r 'select(.target.name == "services").executable' $(RETRIES)/built.json)" $(RETRIES)/services

bench-retries: retries-binaries ## how often a saved failure catches its bug after an unrelated edit (needs python3 and jq; ARGS=--help for options)
	tools/retries/score.py $(RETRIES) $(ARGS)

bench-shrink: retries-binaries ## how far 81 failures shrink, and what that costs (needs Go, Python 3.11, jq and Redis; ARGS=--help for options)
	GOOS=wasip1 GOARCH=wasm go build -C examples/programs/go -buildvcs=false -trimpath -o "$(CURDIR)/$(RETRIES)/node.wasm" .
	tools/bench/shrinking/score.py $(RETRIES) $(RETRIES)/node.wasm $(ARGS)

bench-tokio: ## one Tokio program in turns under Squall, turmoil and madsim; then real servers, beside the disk's rate of syncs
	tools/bench/tokio/run target/bench-tokio
	cargo build --release -p kv-server
	examples/server/bench "$${CARGO_TARGET_DIR:-target}/release/kv-server" target/bench-server

instructions: ## compare the instructions of four workloads with tools/bench/instructions.json, or write it with UPDATE=1 (needs valgrind)
	$(TEST) --no-run --test costs
	"$${CARGO_TARGET_DIR:-target}/debug/squall-bench" instructions tools/bench/instructions.json $(if $(UPDATE),--update)

build-cost: ## compare what a new crate's first build compiles with tools/build-cost/baseline.tsv, or write it with UPDATE=1
	tools/build-cost/check $(if $(UPDATE),--update)

pgo: ## build target/pgo/squall with the profile `dist` and profile-guided optimisation (needs `rustup component add llvm-tools`)
	bash tools/bench/pgo

bench-checker: ## CPU time and peak memory of linearizability checks, from 1,000 to 1,000,000 operations
	cargo bench -p checker --bench linearizability
	cargo bench -p checker --bench sequential -- 2000 3

fuzz-checker: ## check 200,000 tiny random histories per model against brute force, longer ones with every method, 20,000 refusals per model, 100,000 histories per isolation level, 240,000 damaged files (hours)
	cargo test --release -p checker --test suite -- --ignored --skip public_ --nocapture

alarms: ## look for alarms without a bug in 20,000 generated scenario files, ten seeds each (about a quarter of an hour)
	cargo run --release -p squall-generators -- alarms 20000

shapes: test-programs ## give correct systems of unusual shape 1,000 default runs each, as state machines, on Tokio and as programs
	$(CARGO_TEST) $(WITH_TOKIO) --test suite --test tokio-suite -- --ignored unusual_shape
	SQUALL_BINARY=$(PROGRAMS_SQUALL) $(PROGRAMS) --test program-suite -- --ignored unusual_shape

pairs: ## count the pairs of features in a million runs (SEEDS=A..B for others) and write squall/pairs.json
	cargo build --release -p squall-cli
	target/release/squall sweep pairwise --seeds $(or $(SEEDS),2000000+1000000) --max-fail 0 --conformance all --out target/pairs \
	    --set system.core_options=false --set system.flow_control=false
	target/release/squall list pairs --from target/pairs --save squall/pairs.json

shares: ## measure how a sweep that is given only a time should divide it, and write both tables (about ten minutes)
	cargo build -p squall-generators
	target/debug/squall-generators shares --events 150000 --weight 2 >systems/raft-kv/src/shares.in
	target/debug/squall-generators shares --events 60000 --weight 4 --generic >scenarios/run/src/system/shares.in

bugs-table: ## measure how soon the planted bugs are found and write tools/planted-bugs/README.md (about a quarter of an hour)
	cargo build -p squall-cli
	bash tools/planted-bugs/measure

MUTANTS = cargo run --manifest-path tools/mutants/Cargo.toml --target-dir target/apart --

mutants: ## test all automatic mutants of the core and the service, and rewrite tools/mutants/README.md (ARGS=--help for options)
	$(MUTANTS) $(ARGS)

mutants-slice: ## check the digests of a build without planted bugs, and that a twentieth of the killed mutants still die
	$(MUTANTS) --verify --part 1/20 --out target/mutants-slice

package: ## write the .crate files and an archive of the fastest binary to target/package (needs jq, and what `pgo` needs)
	tools/package/crates target/package
	bash tools/bench/pgo --locked --features squall-cli/programs
	tools/package/archive target/pgo/squall target/package

test-install: ## install from those packages and from git, outside the checkout, and try both; LIGHT=1 tries only the packages' binary (needs jq)
	tools/package/test-install $(if $(LIGHT),--light)

ci: ## what CI runs; ARGS=--all adds the slow tests, drills and lints that it leaves out
	bash .ci/run $(ARGS)
