;; The functions that every guest of the tests has. `guest.rs` puts them into a module, and has the map of its memory.

(data (i32.const 512) "\"src\":\"")
(data (i32.const 528) "\"dest\":\"")
(data (i32.const 544) "\"type\":\"")
(data (i32.const 560) "\"msg_id\":")
(data (i32.const 576) "\"echo\":\"")
(data (i32.const 608) "{\"src\":\"")
(data (i32.const 640) "\",\"dest\":\"")
(data (i32.const 672) "\",\"body\":{\"type\":\"")
(data (i32.const 704) "_ok\",\"in_reply_to\":")
(data (i32.const 736) ",\"echo\":\"")
(data (i32.const 768) "\"}}\n")

(func $write (param $descriptor i32) (param $at i32) (param $len i32)
  (i32.store (i32.const 256) (local.get $at))
  (i32.store (i32.const 260) (local.get $len))
  (drop (call $fd_write (local.get $descriptor) (i32.const 256) (i32.const 1) (i32.const 264))))

;; Writes a number and a line feed to standard error.
(func $log_number (param $number i64) (local $at i32)
  (i32.store8 (local.tee $at (i32.const 320)) (i32.const 10))
  (loop $digit
    (i64.store8
      (local.tee $at (i32.sub (local.get $at) (i32.const 1)))
      (i64.add (i64.const 48) (i64.rem_u (local.get $number) (i64.const 10))))
    (br_if $digit (i64.ne (i64.const 0) (local.tee $number (i64.div_u (local.get $number) (i64.const 10))))))
  (call $write (i32.const 2) (local.get $at) (i32.sub (i32.const 321) (local.get $at))))

;; Logs a text and the number that was found, and traps, unless that number is the expected one.
(func $expect (param $found i64) (param $expected i64) (param $at i32) (param $len i32)
  (if (i64.ne (local.get $found) (local.get $expected))
    (then
      (call $write (i32.const 2) (local.get $at) (local.get $len))
      (call $log_number (local.get $found))
      (unreachable))))

(func $are_equal (param $one i32) (param $other i32) (param $len i32) (result i32)
  (loop $byte
    (if (i32.eqz (local.get $len)) (then (return (i32.const 1))))
    (local.set $len (i32.sub (local.get $len) (i32.const 1)))
    (br_if $byte (i32.eq
      (i32.load8_u (i32.add (local.get $one) (local.get $len)))
      (i32.load8_u (i32.add (local.get $other) (local.get $len))))))
  (i32.const 0))

;; Returns the address after a text in the line at `$at`, or that of the line's end.
(func $find (param $at i32) (param $text i32) (param $len i32) (result i32)
  (loop $byte
    (if (call $are_equal (local.get $at) (local.get $text) (local.get $len))
      (then (return (i32.add (local.get $at) (local.get $len)))))
    (local.set $at (i32.add (local.get $at) (i32.const 1)))
    (br_if $byte (i32.ne (i32.load8_u (local.get $at)) (i32.const 10))))
  (local.get $at))

;; Writes a piece of a reply, and then the value of the field `$key` of the line.
(func $copy (param $piece i32) (param $piece_len i32) (param $line i32) (param $key i32) (param $key_len i32)
  (local $start i32) (local $end i32) (local $byte i32)
  (call $write (i32.const 1) (local.get $piece) (local.get $piece_len))
  (local.set $end (local.tee $start (call $find (local.get $line) (local.get $key) (local.get $key_len))))
  (block $found
    (loop $next
      (local.set $byte (i32.load8_u (local.get $end)))
      ;; A value ends at a quotation mark, a comma, a closing brace or a line feed.
      (br_if $found (i32.or
        (i32.or (i32.eq (local.get $byte) (i32.const 34)) (i32.eq (local.get $byte) (i32.const 44)))
        (i32.or (i32.eq (local.get $byte) (i32.const 125)) (i32.eq (local.get $byte) (i32.const 10)))))
      (local.set $end (i32.add (local.get $end) (i32.const 1)))
      (br $next)))
  (call $write (i32.const 1) (local.get $start) (i32.sub (local.get $end) (local.get $start))))

;; Waits for a line, and returns its length with the line feed.
(func $read_line (result i32) (local $end i32)
  (local.set $end (i32.const 65536))
  (loop $byte
    (i32.store (i32.const 256) (local.get $end))
    (i32.store (i32.const 260) (i32.const 1))
    (if (call $fd_read (i32.const 0) (i32.const 256) (i32.const 1) (i32.const 264)) (then (unreachable)))
    (i32.ne (i32.load8_u (local.get $end)) (i32.const 10))
    (local.set $end (i32.add (local.get $end) (i32.const 1)))
    (br_if $byte))
  (i32.sub (local.get $end) (i32.const 65536)))

;; Reads a line. If it is a client's, answers with `…_ok` and its `echo`. Logs any other.
(func $serve (local $len i32)
  (local.set $len (call $read_line))
  (if (i32.ne (i32.load8_u (call $find (i32.const 65536) (i32.const 512) (i32.const 7))) (i32.const 99))
    (then (return (call $write (i32.const 2) (i32.const 65536) (local.get $len)))))
  (call $copy (i32.const 608) (i32.const 8) (i32.const 65536) (i32.const 528) (i32.const 8))
  (call $copy (i32.const 640) (i32.const 10) (i32.const 65536) (i32.const 512) (i32.const 7))
  (call $copy (i32.const 672) (i32.const 18) (i32.const 65536) (i32.const 544) (i32.const 8))
  (call $copy (i32.const 704) (i32.const 19) (i32.const 65536) (i32.const 560) (i32.const 9))
  (call $copy (i32.const 736) (i32.const 9) (i32.const 65536) (i32.const 576) (i32.const 8))
  (call $write (i32.const 1) (i32.const 768) (i32.const 4)))
