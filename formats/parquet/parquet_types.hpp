/* Parquet's schema as Trireme's columns, and its values as theirs. */
#ifndef TRM_PARQUET_TYPES_HPP
#define TRM_PARQUET_TYPES_HPP

#include "parquet_refusal.hpp"

#include <parquet/schema.h>
#include <trireme.h>

#include <algorithm>
#include <cmath>

namespace trm_parquet
{

constexpr int NARROW_DIGITS_MAX = 18; /* of a decimal that fits into 64 bits */
constexpr int WIDE_DIGITS_MAX = 1000; /* PostgreSQL's limit */

struct field {
    std::string name;
    int leaf;
    const char *unreadable;
};

inline const char *unreadable_value(const parquet::schema::Node &node)
{
    const parquet::LogicalType &logical = *node.logical_type();
    if (logical.is_interval())
        return "an interval";
    if (node.is_group() && !logical.is_none())
        return "a variant";
    if (logical.is_decimal() &&
        static_cast<const parquet::DecimalLogicalType &>(logical).precision() > WIDE_DIGITS_MAX)
        return "a decimal of more than 1000 digits";
    return nullptr;
}

inline const char *unreadable_kind(const parquet::schema::Node &node)
{
    if (node.logical_type()->is_map())
        return "a map";
    if (node.logical_type()->is_list() || node.is_repeated())
        return "a list";
    return unreadable_value(node);
}

/* Each member of a struct is a field. All leaves of a list or map are one, which no row can show. */
inline std::vector<field> fields_of(const parquet::SchemaDescriptor &schema)
{
    std::vector<field> fields;
    const parquet::schema::Node *last = nullptr;
    for (int leaf = 0; leaf < schema.num_columns(); leaf++) {
        const parquet::schema::Node *named = schema.Column(leaf)->schema_node().get();
        for (const parquet::schema::Node *node = named; node->parent(); node = node->parent())
            if (unreadable_kind(*node))
                named = node;
        if (named != last)
            fields.push_back({named->path()->ToDotString(), leaf, unreadable_kind(*named)});
        last = named;
    }
    return fields;
}

struct column_type {
    trm_column_type type;
    uint32_t scale = 0;
};

inline uint32_t scale_of(parquet::LogicalType::TimeUnit::unit unit)
{
    if (unit == parquet::LogicalType::TimeUnit::MILLIS)
        return 3;
    if (unit == parquet::LogicalType::TimeUnit::MICROS)
        return 6;
    return 9;
}

inline column_type type_of(const parquet::ColumnDescriptor &column)
{
    const parquet::LogicalType &logical = *column.logical_type();
    if (logical.is_decimal() && column.type_precision() <= NARROW_DIGITS_MAX)
        return {TRM_COLUMN_DECIMAL, static_cast<uint32_t>(column.type_scale())};
    if (logical.is_date())
        return {TRM_COLUMN_DATE};
    if (logical.is_time())
        return {TRM_COLUMN_TIME,
                scale_of(static_cast<const parquet::TimeLogicalType &>(logical).time_unit())};
    if (logical.is_timestamp()) {
        const auto &stamp = static_cast<const parquet::TimestampLogicalType &>(logical);
        return {stamp.is_adjusted_to_utc() ? TRM_COLUMN_UTC : TRM_COLUMN_TIMESTAMP,
                scale_of(stamp.time_unit())};
    }
    if (logical.is_int() && !static_cast<const parquet::IntLogicalType &>(logical).is_signed())
        return {TRM_COLUMN_U64};
    if (logical.is_float16())
        return {TRM_COLUMN_F64};
    switch (column.physical_type()) {
    case parquet::Type::BOOLEAN:
        return {TRM_COLUMN_BOOL};
    case parquet::Type::INT32:
    case parquet::Type::INT64:
        expect(!logical.is_decimal(), "a decimal has more digits than its integer");
        return {TRM_COLUMN_I64};
    case parquet::Type::INT96: /* nanoseconds would not reach the common 9999-12-31 */
        return {TRM_COLUMN_TIMESTAMP, 6};
    case parquet::Type::FLOAT:
    case parquet::Type::DOUBLE:
        return {TRM_COLUMN_F64};
    default:
        return {TRM_COLUMN_TEXT};
    }
}

/* The attribute that corrects what a column's type suggests, or NULL. */
inline const char *const *content_of(const parquet::ColumnDescriptor &column)
{
    static const char *const nothing[] = {"content", "nothing", nullptr};
    static const char *const numbers[] = {"content", "numbers", nullptr};
    if (column.logical_type()->is_null())
        return nothing;
    return column.logical_type()->is_decimal() ? numbers : nullptr;
}

/* Spark lets both parts wrap around for far dates, which libparquet's own conversion does not undo. */
inline int64_t microseconds_of(const parquet::Int96 &stamp)
{
    constexpr int64_t JULIAN_DAY_OF_1970 = 2440588;
    int64_t nanoseconds;
    std::memcpy(&nanoseconds, &stamp, sizeof nanoseconds);
    uint64_t days = static_cast<int32_t>(stamp.value[2]) - JULIAN_DAY_OF_1970;
    return static_cast<int64_t>(days * UINT64_C(86400000000) + nanoseconds / 1000);
}

inline double float16_of(trm_string bytes)
{
    int bits = static_cast<uint8_t>(bytes.data[0]) | static_cast<uint8_t>(bytes.data[1]) << 8;
    int exponent = bits >> 10 & 31, fraction = bits & 1023;
    double size = fraction * 0x1p-24;
    if (exponent == 31)
        size = fraction ? NAN : INFINITY;
    else if (exponent > 0)
        size = (fraction + 1024) * 0x1p-25 * (1 << exponent);
    return bits >> 15 ? -size : size;
}

/* A decimal's bytes are big-endian, in two's complement. */
inline bool is_negative(trm_string decimal)
{
    expect(decimal.len > 0, "a decimal has no digits");
    return decimal.data[0] & 0x80;
}

inline int64_t narrow_decimal_of(trm_string bytes)
{
    int64_t value = -static_cast<int64_t>(is_negative(bytes));
    for (size_t i = 0; i < bytes.len; i++) {
        expect(!__builtin_mul_overflow(value, 256, &value), "a decimal has more digits than its type");
        value += static_cast<uint8_t>(bytes.data[i]);
    }
    return value;
}

inline void append_wide_decimal(std::string &text, trm_string bytes, size_t scale)
{
    constexpr uint32_t LIMB = 1000000000, LIMB_DIGITS = 9, LIMBS_MAX = WIDE_DIGITS_MAX / LIMB_DIGITS + 1;
    uint32_t limbs[LIMBS_MAX]; /* of the absolute value, the lowest first */
    size_t used = 0;
    bool negative = is_negative(bytes);
    for (size_t i = 0; i < bytes.len; i++) {
        uint64_t carry = static_cast<uint8_t>(bytes.data[i]);
        if (negative)
            carry = 255 - carry + (i + 1 == bytes.len);
        for (size_t k = 0; k < used; k++) {
            carry += uint64_t{limbs[k]} * 256;
            limbs[k] = carry % LIMB;
            carry /= LIMB;
        }
        if (carry) {
            expect(used < LIMBS_MAX, "a decimal has more digits than its type");
            limbs[used++] = carry;
        }
    }
    char digits[LIMBS_MAX * LIMB_DIGITS];
    char *end = std::end(digits), *first = end, *point = end - scale;
    for (size_t k = 0; k < used; k++)
        for (uint32_t i = 0, limb = limbs[k]; i < LIMB_DIGITS && (limb || k + 1 < used); i++, limb /= 10)
            *--first = static_cast<char>('0' + limb % 10);
    while (first >= point)
        *--first = '0';
    text.append(negative, '-').append(first, point - first).append(scale > 0, '.').append(point, scale);
}

inline void append_uuid(std::string &text, trm_string bytes)
{
    for (size_t i = 0; i < bytes.len; i++) {
        if (i == 4 || i == 6 || i == 8 || i == 10)
            text += '-';
        text += "0123456789abcdef"[bytes.data[i] >> 4 & 15];
        text += "0123456789abcdef"[bytes.data[i] & 15];
    }
}

/* Values of one column, in the array that its type uses. */
struct values {
    std::vector<int64_t> i64;
    std::vector<double> f64;
    std::vector<trm_string> text;
    std::string spelled; /* the text that is not in the file as it is */

    /* Points a column, which has its type, at the values from `at` on. */
    void point(trm_column &column, size_t at) const
    {
        if (column.type == TRM_COLUMN_TEXT)
            column.text = &text[at];
        else if (column.type == TRM_COLUMN_F64)
            column.f64 = &f64[at];
        else
            column.i64 = &i64[at];
    }
};

/* Converts values as libparquet gives them. Text may point into them. */
class converter
{
  public:
    explicit converter(const parquet::ColumnDescriptor &column) : column(column), to(type_of(column)) {}

    /* Calls action(member of `values`, a missing value) for the column's type. */
    template <class Action> void with_array(Action action) const
    {
        if (to.type == TRM_COLUMN_TEXT)
            action(&values::text, trm_string{"", 0});
        else if (to.type == TRM_COLUMN_F64)
            action(&values::f64, double{NAN});
        else
            action(&values::i64, int64_t{0});
    }

    /* The array of `out` must have `count` places. */
    template <class Raw> void convert(values &out, const Raw *raw, size_t count) const
    {
        if constexpr (std::is_floating_point_v<Raw>)
            std::copy_n(raw, count, out.f64.data());
        else if constexpr (std::is_same_v<Raw, parquet::Int96>)
            std::transform(raw, raw + count, out.i64.data(), microseconds_of);
        else if constexpr (!std::is_integral_v<Raw>)
            convert_bytes(out, raw, count);
        else if (std::is_same_v<Raw, int32_t> && to.type == TRM_COLUMN_U64)
            std::transform(raw, raw + count, out.i64.data(), [](uint32_t bits) { return bits; });
        else
            std::copy_n(raw, count, out.i64.data());
    }

    const parquet::ColumnDescriptor &column;
    const column_type to;

  private:
    trm_string bytes_of(parquet::ByteArray raw) const
    {
        return {raw.ptr ? reinterpret_cast<const char *>(raw.ptr) : "", raw.len};
    }

    trm_string bytes_of(parquet::FLBA raw) const { return bytes_of(parquet::ByteArray(width, raw.ptr)); }

    template <class Raw> void convert_bytes(values &out, const Raw *raw, size_t count) const
    {
        const Raw *end = raw + count;
        if (to.type == TRM_COLUMN_DECIMAL) {
            std::transform(raw, end, out.i64.data(),
                           [&](Raw one) { return narrow_decimal_of(bytes_of(one)); });
        } else if (to.type == TRM_COLUMN_F64) {
            std::transform(raw, end, out.f64.data(), [&](Raw one) { return float16_of(bytes_of(one)); });
        } else {
            std::transform(raw, end, out.text.data(), [&](Raw one) { return bytes_of(one); });
            if (column.logical_type()->is_decimal() || column.logical_type()->is_UUID())
                spell(out, count);
        }
    }

    void spell(values &out, size_t count) const
    {
        bool uuid = column.logical_type()->is_UUID();
        out.spelled.clear();
        for (size_t i = 0; i < count; i++) {
            size_t before = out.spelled.size();
            if (uuid)
                append_uuid(out.spelled, out.text[i]);
            else
                append_wide_decimal(out.spelled, out.text[i], column.type_scale());
            out.text[i].len = out.spelled.size() - before;
        }
        for (size_t i = 0, at = 0; i < count; at += out.text[i++].len)
            out.text[i].data = out.spelled.data() + at;
    }

    const uint32_t width = column.type_length();
};

} // namespace trm_parquet

#endif
