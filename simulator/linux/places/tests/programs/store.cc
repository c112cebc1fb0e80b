// A store with a lock, overloads, a template and an operator.
#include <mutex>

namespace kv {
template <typename T> struct Store {
    std::mutex mutex;
    T value;

    void put(T next) {
        std::lock_guard<std::mutex> guard(mutex);
        value = next;
    }
    void put() { value = 0; }
    bool operator<(const Store &other) const { return value < other.value; }
};

template struct Store<int>;
template struct Store<long>;
}

int main() { return 0; }
