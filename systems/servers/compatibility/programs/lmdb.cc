// A durable store on LMDB, with its default flags.

#include <lmdb.h>

#include "lines.h"

namespace {

void check(int code) {
    if (code != MDB_SUCCESS) stop(mdb_strerror(code));
}

MDB_val to_val(const std::string& text) { return {text.size(), const_cast<char*>(text.data())}; }

class Lmdb : public Store {
public:
    Lmdb() {
        check(mdb_env_create(&environment));
        check(mdb_env_set_mapsize(environment, size_t{8} << 30));
        check(mdb_env_open(environment, "data", MDB_NOSUBDIR, 0600));
        sync_working_directory();
        MDB_txn* transaction = begin(0);
        check(mdb_dbi_open(transaction, nullptr, 0, &table));
        check(mdb_txn_commit(transaction));
    }

    std::string get(const std::string& key) override {
        MDB_txn* transaction = begin(MDB_RDONLY);
        MDB_val name = to_val(key);
        MDB_val found = {0, nullptr};
        const int code = mdb_get(transaction, table, &name, &found);
        if (code != MDB_NOTFOUND) check(code);
        const std::string value(static_cast<const char*>(found.mv_data), found.mv_size);
        mdb_txn_abort(transaction);
        return value;
    }

    void put(const std::string& key, const std::string& value) override {
        MDB_txn* transaction = begin(0);
        MDB_val name = to_val(key);
        MDB_val text = to_val(value);
        check(mdb_put(transaction, table, &name, &text, 0));
        check(mdb_txn_commit(transaction));
    }

private:
    MDB_txn* begin(unsigned flags) {
        MDB_txn* transaction = nullptr;
        check(mdb_txn_begin(environment, nullptr, flags, &transaction));
        return transaction;
    }

    MDB_env* environment = nullptr;
    MDB_dbi table = 0;
};

}  // namespace

int main() {
    Lmdb store;
    serve_all(&store);
}
