// Serves a store with a thread for each client.
// The line `KEY` reads, `KEY=VALUE` writes, and the reply is the key's value.

#pragma once

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>
#include <thread>

// After an error of the disk, nobody knows what is on it. So each method ends the process if it meets one.
class Store {
public:
    virtual ~Store() = default;
    // A key that was never written has the empty value.
    virtual std::string get(const std::string& key) = 0;
    virtual void put(const std::string& key, const std::string& value) = 0;
};

[[noreturn]] inline void stop(const char* why) {
    std::fprintf(stderr, "%s\n", why);
    std::_Exit(EXIT_FAILURE);
}

inline void require(bool has_succeeded, const char* call) {
    if (!has_succeeded) {
        std::perror(call);
        std::_Exit(EXIT_FAILURE);
    }
}

// Neither LMDB nor RocksDB syncs the directory in which it creates its file or folder, so a power cut could take all.
inline void sync_working_directory() {
    const int directory = open(".", O_RDONLY | O_DIRECTORY);
    require(directory >= 0 && fsync(directory) == 0, "fsync");
    close(directory);
}

inline std::string answer(Store* store, const std::string& request) {
    const size_t equals = request.find('=');
    if (equals == std::string::npos) return store->get(request);
    const std::string value = request.substr(equals + 1);
    store->put(request.substr(0, equals), value);
    return value;
}

// Returns whether the client is still there.
inline bool send_all(int client, std::string_view bytes) {
    while (!bytes.empty()) {
        const ssize_t sent = send(client, bytes.data(), bytes.size(), MSG_NOSIGNAL);
        if (sent < 0) return false;
        bytes.remove_prefix(static_cast<size_t>(sent));
    }
    return true;
}

inline void serve(Store* store, int client) {
    FILE* requests = fdopen(client, "r");
    require(requests != nullptr, "fdopen");
    std::string line;
    for (int byte = std::getc(requests); byte != EOF; byte = std::getc(requests)) {
        if (byte != '\n') {
            line += static_cast<char>(byte);
            continue;
        }
        if (!send_all(client, answer(store, line) + '\n')) break;
        line.clear();
    }
    std::fclose(requests);
}

inline int listen_on(uint16_t port) {
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    require(listener >= 0, "socket");
    const int yes = 1;
    require(setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0, "setsockopt");
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    require(bind(listener, reinterpret_cast<sockaddr*>(&address), sizeof address) == 0, "bind");
    require(listen(listener, SOMAXCONN) == 0, "listen");
    return listener;
}

[[noreturn]] inline void serve_all(Store* store) {
    const int listener = listen_on(7000);
    while (true) {
        const int client = accept(listener, nullptr, nullptr);
        if (client >= 0) std::thread(serve, store, client).detach();
    }
}
