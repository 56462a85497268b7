/* How the module fails: with an exception, which becomes a message where Trireme called it. */
#ifndef TRM_PARQUET_REFUSAL_HPP
#define TRM_PARQUET_REFUSAL_HPP

#include <cstdio>
#include <cstring>
#include <new>
#include <stdexcept>

namespace trm_parquet
{

/* Its text has the cause and the remedy. Any other exception means damage, or a lack of memory. */
struct refusal : std::runtime_error {
    using std::runtime_error::runtime_error;
};

inline void expect(bool intact, const char *damage)
{
    if (!intact)
        throw std::runtime_error(damage);
}

/* The result is valid until the next call. */
inline const char *message_of(const std::exception &error) noexcept
{
    static char message[1024];
    const char *what = error.what();
    if (dynamic_cast<const refusal *>(&error))
        std::snprintf(message, sizeof message, "%s", what);
    else if (std::strstr(what, "bad_alloc") || std::strstr(what, "Out of memory"))
        return "its footer, with a page and a dictionary of each column, does not fit into memory: "
               "raise --memory, or read fewer columns with --columns";
    else
        std::snprintf(message, sizeof message,
                      "it is damaged, or too new for this libparquet (%.*s): copy or write it again",
                      static_cast<int>(std::strcspn(what, "\n")), what);
    return message;
}

/* Returns NULL, or why `action` failed. */
template <class Action> const char *attempt(Action action) noexcept
{
    try {
        action();
        return nullptr;
    } catch (const std::exception &error) {
        return message_of(error);
    }
}

} // namespace trm_parquet

#endif
