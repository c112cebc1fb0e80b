// A durable store on RocksDB.

#include <rocksdb/db.h>

#include "lines.h"

namespace {

void check(const rocksdb::Status& status) {
    if (!status.ok()) stop(status.ToString().c_str());
}

class RocksDb : public Store {
public:
    RocksDb() {
        rocksdb::Options options;
        options.create_if_missing = true;
        check(rocksdb::DB::Open(options, "data", &database));
        sync_working_directory();
    }

    std::string get(const std::string& key) override {
        std::string value;
        const rocksdb::Status status = database->Get(rocksdb::ReadOptions(), key, &value);
        if (!status.IsNotFound()) check(status);
        return value;
    }

    void put(const std::string& key, const std::string& value) override {
        rocksdb::WriteOptions options;
        options.sync = true;
        check(database->Put(options, key, value));
    }

private:
    rocksdb::DB* database = nullptr;
};

}  // namespace

int main() {
    RocksDb store;
    serve_all(&store);
}
