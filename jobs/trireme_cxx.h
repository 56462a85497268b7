/* The macros of trireme.h in C++, which orders designators and has exceptions. Include that header, not this
 * one. */
#if defined(__cplusplus) && !defined(TRIREME_CXX_H)
#define TRIREME_CXX_H

extern "C++" {
#include <cstdio>
#include <exception>
#include <utility>

namespace trm_cxx
{
namespace /* NOLINT(cert-dcl59-cpp): each kernel has its own */
{

[[maybe_unused]] constexpr int kind_of(uint64_t *) noexcept
{
    return TRM_DECLARE_U64;
}
[[maybe_unused]] constexpr int kind_of(int64_t *) noexcept
{
    return TRM_DECLARE_I64;
}
[[maybe_unused]] constexpr int kind_of(double *) noexcept
{
    return TRM_DECLARE_F64;
}
[[maybe_unused]] constexpr int kind_of(bool *) noexcept
{
    return TRM_DECLARE_BOOL;
}
[[maybe_unused]] constexpr int kind_of(const char **) noexcept
{
    return TRM_DECLARE_STRING;
}

[[maybe_unused]] inline bool declare(uint32_t abi, int what, const char *name, const char *help,
                                     const void *address) noexcept
{
    trm_declare(abi, what, name, help, address);
    return true;
}

/* An exception must not reach the library, which is C. These turn it into the failure of each kind of
 * function. */
template <class... Rest> int fail(const char *what, trm_task *task, Rest...)
{
    trm_fail(task, "uncaught exception: %s", what);
    return 1;
}

[[maybe_unused]] inline int fail(const char *what, trm_driver *)
{
    std::fprintf(stderr, "uncaught exception: %s\n", what);
    return 1;
}

[[maybe_unused]] inline const char *fail(const char *what, trm_job *)
{
    static char text[512];
    std::snprintf(text, sizeof text, "uncaught exception: %s", what);
    return text;
}

template <class Result, class... Args> Result call(Result (*function)(Args...), Args... args)
{
#ifdef __cpp_exceptions
    try {
        return function(args...);
    } catch (const std::exception &error) {
        return fail(error.what(), args...);
    } catch (...) {
        return fail("not a std::exception", args...);
    }
#else
    return function(args...);
#endif
}

template <class Job> void guard_all(Job *job, bool on);

/* `configure` sees the kernel's own functions, and may replace them. This is a template so that a file
 * format, which has no job, refers to nothing in the library. */
template <class Job> const char *call(const char *(*configure)(Job *), Job *job)
{
    guard_all(job, false);
    const char *wrong = call<const char *, Job *>(configure, job);
    guard_all(job, true);
    return wrong;
}

/* A function pointer carries no context, so each function of one type takes a slot with its own wrapper. */
template <class Result, class... Args> struct guards {
    using function = Result (*)(Args...);
    static constexpr size_t slots = 32; /* an exception from a further function aborts the process */

    static function &own(size_t slot)
    {
        static function all[slots];
        return all[slot];
    }

    template <size_t slot> static Result wrapper(Args... args) { return call(own(slot), args...); }

    template <size_t... slot> static function find(function given, bool on, std::index_sequence<slot...>)
    {
        const function wrappers[] = {wrapper<slot>...};
        for (size_t i = 0; given && i < slots; i++) {
            own(i) = own(i) ? own(i) : given;
            if (given == own(i) || given == wrappers[i])
                return on ? wrappers[i] : own(i);
        }
        return given;
    }
};

/* Returns the function's wrapper, or with `on` false the function behind a wrapper. */
template <class Result, class... Args> auto guard(Result (*function)(Args...), bool on) noexcept
{
    using all = guards<Result, Args...>;
    return all::find(function, on, std::make_index_sequence<all::slots>());
}

template <class Job> void guard_all(Job *job, bool on)
{
    for (auto &in : job->in) {
        in.map = guard(in.map, on);
        in.map_batch = guard(in.map_batch, on);
        in.combine = guard(in.combine, on);
        in.setup = guard(in.setup, on);
        in.cleanup = guard(in.cleanup, on);
    }
    job->setup = guard(job->setup, on);
    job->cleanup = guard(job->cleanup, on);
    job->reduce = guard(job->reduce, on);
    job->configure = guard(job->configure, on);
}

/* g++ accepts designators only in the order of a struct's members. So there is a struct for each usual order,
 * and TRM_JOB picks one by the text of its arguments. A new field of trm_job belongs in each of them. */
template <int order> struct fields;
#define TRM_FIELD(name) decltype(trm_job::name) name{}; /* NOLINT(bugprone-macro-parentheses) */
#define TRM_ORDER(order, a, b, c, d, e, f, g, h, i, j, k, l, m)                                              \
    template <> struct fields<order> {                                                                       \
        [[maybe_unused]] static constexpr const char *names[] = {#a,                                         \
                                                                 #b,                                         \
                                                                 #c,                                         \
                                                                 #d,                                         \
                                                                 #e,                                         \
                                                                 #f,                                         \
                                                                 #g,                                         \
                                                                 #h,                                         \
                                                                 #i,                                         \
                                                                 #j,                                         \
                                                                 #k,                                         \
                                                                 #l,                                         \
                                                                 #m,                                         \
                                                                 "new_process",                              \
                                                                 "by_content",                               \
                                                                 "same_process",                             \
                                                                 "private_dir",                              \
                                                                 "stateless",                                \
                                                                 nullptr};                                   \
        TRM_FIELD(a)                                                                                         \
        TRM_FIELD(b)                                                                                         \
        TRM_FIELD(c)                                                                                         \
        TRM_FIELD(d)                                                                                         \
        TRM_FIELD(e)                                                                                         \
        TRM_FIELD(f)                                                                                         \
        TRM_FIELD(g)                                                                                         \
        TRM_FIELD(h)                                                                                         \
        TRM_FIELD(i)                                                                                         \
        TRM_FIELD(j)                                                                                         \
        TRM_FIELD(k)                                                                                         \
        TRM_FIELD(l)                                                                                         \
        TRM_FIELD(m)                                                                                         \
        TRM_FIELD(new_process)                                                                               \
        TRM_FIELD(by_content) TRM_FIELD(same_process) TRM_FIELD(private_dir) TRM_FIELD(stateless)            \
    }
TRM_ORDER(0, help, in, out, side, totals, key, dense, setup, cleanup, reduce, sorted, divisible, configure);
TRM_ORDER(1, help, in, key, dense, setup, reduce, cleanup, sorted, divisible, configure, out, side, totals);
TRM_ORDER(2, help, key, dense, setup, reduce, cleanup, sorted, divisible, configure, out, side, totals, in);
TRM_ORDER(3, help, configure, key, dense, setup, in, reduce, cleanup, sorted, divisible, out, side, totals);
#undef TRM_ORDER
#undef TRM_FIELD

constexpr bool designates(const char *text, const char *name)
{
    while (*name && *text == *name)
        text++, name++;
    return !*name && (*text == ' ' || *text == '=' || *text == '{');
}

/* Whether the outermost designators of `text` are in the order of `names`. */
constexpr bool follows(const char *text, const char *const *names)
{
    char before = ',', quote = 0;
    for (int depth = 0; *text && *names; text++) {
        if (quote) {
            quote = *text == quote ? 0 : quote;
            text += *text == '\\';
            continue;
        }
        quote = *text == '"' || *text == '\'' ? *text : 0;
        depth += (*text == '{') - (*text == '}');
        while (*text == '.' && before == ',' && !depth && *names && !designates(text + 1, *names))
            names++;
        before = *text == ' ' ? before : *text;
    }
    return *names != nullptr;
}

[[maybe_unused]] constexpr int order_of(const char *text) noexcept
{
    return follows(text, fields<1>::names)   ? 1
           : follows(text, fields<2>::names) ? 2
           : follows(text, fields<3>::names) ? 3
                                             : 0;
}

template <class Item, size_t count> void copy(Item (&to)[count], const Item (&from)[count])
{
    for (size_t i = 0; i < count; i++)
        to[i] = from[i];
}

template <class Fields> trm_job job_of(const char *name, const Fields &given) noexcept
{
    trm_job job = {};
    job.abi = TRM_ABI;
    job.bytes = sizeof job;
    job.name = name;
    job.help = given.help;
    copy(job.in, given.in);
    copy(job.out, given.out);
    copy(job.side, given.side);
    copy(job.totals, given.totals);
    job.key = given.key;
    job.setup = given.setup;
    job.cleanup = given.cleanup;
    job.reduce = given.reduce;
    job.sorted = given.sorted;
    job.divisible = given.divisible;
    job.dense = given.dense;
    job.new_process = given.new_process;
    job.by_content = given.by_content;
    job.same_process = given.same_process;
    job.private_dir = given.private_dir;
    job.stateless = given.stateless;
    job.configure = given.configure;
    guard_all(&job, true);
    return job;
}

} // namespace
} // namespace trm_cxx
}

#ifdef __clang__
#define TRM_ANY_ORDER _Pragma("GCC diagnostic ignored \"-Wc99-designator\"")
#else
#define TRM_ANY_ORDER
#endif
/* clang-format off */
#define TRM_DEFINE_JOB(id, ...)                                                                              \
    _Pragma("GCC diagnostic push")                                                                           \
    _Pragma("GCC diagnostic ignored \"-Wmissing-field-initializers\"")                                       \
    TRM_ANY_ORDER                                                                                            \
    static const trm_job id =                                                                                \
        trm_cxx::job_of(#id, trm_cxx::fields<trm_cxx::order_of(#__VA_ARGS__)>{__VA_ARGS__});                 \
    _Pragma("GCC diagnostic pop")
/* clang-format on */
#define TRM_KIND_OF(address) trm_cxx::kind_of(address)
#define TRM_CHECK_KIND(address)
#define TRM_GUARDED(driver) trm_cxx::guard(driver, true)
/* A variable instead of a constructor function, so that it runs after the job has been initialised. */
#define TRM_DECLARE(id, what, name, help, address)                                                           \
    TRM_DEFINE_NOTE(id)                                                                                      \
    __attribute__((unused)) static const bool trm_declared_##id =                                            \
        trm_cxx::declare(TRM_ABI, what, name, help, address)

#endif
