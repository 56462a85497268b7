/* Trireme's columns as Parquet's: the inverse of parquet_types.hpp. */
#ifndef TRM_PARQUET_STORED_HPP
#define TRM_PARQUET_STORED_HPP

#include <parquet/schema.h>
#include <trireme_writer.h>

#include <cctype>
#include <cmath>
#include <string_view>

namespace trm_parquet
{

constexpr int UUID_BYTES = 16, INT32_DIGITS_MAX = 9;

inline parquet::LogicalType::TimeUnit::unit unit_of(uint32_t scale)
{
    if (scale == 3)
        return parquet::LogicalType::TimeUnit::MILLIS;
    return scale == 6 ? parquet::LogicalType::TimeUnit::MICROS : parquet::LogicalType::TimeUnit::NANOS;
}

inline parquet::schema::NodePtr node_of(const trm_stored_column &column)
{
    using logical = parquet::LogicalType;
    using physical = parquet::Type;
    auto make = [&](const std::shared_ptr<const logical> &type, physical::type stored, int bytes = -1) {
        return parquet::schema::PrimitiveNode::Make(column.name, parquet::Repetition::OPTIONAL, type, stored,
                                                    bytes);
    };
    const physical::type integer =
        column.bits == 64 || column.digits > INT32_DIGITS_MAX ? physical::INT64 : physical::INT32;
    const int digits = static_cast<int>(column.digits), scale = static_cast<int>(column.scale);
    if (column.spelling == TRM_SPELLS_UUID)
        return make(logical::UUID(), physical::FIXED_LEN_BYTE_ARRAY, UUID_BYTES);
    if (column.spelling == TRM_SPELLS_DECIMAL)
        return make(logical::Decimal(digits, scale), physical::FIXED_LEN_BYTE_ARRAY,
                    static_cast<int>(std::ceil((digits * std::log2(10) + 1) / 8)));
    switch (column.type) {
    case TRM_COLUMN_TEXT:
        return make(column.spelling == TRM_SPELLS_UTF8 ? logical::String() : logical::None(),
                    physical::BYTE_ARRAY);
    case TRM_COLUMN_F64:
        return make(logical::None(), column.bits == 64 ? physical::DOUBLE : physical::FLOAT);
    case TRM_COLUMN_BOOL:
        return make(logical::None(), physical::BOOLEAN);
    case TRM_COLUMN_DECIMAL:
        return make(logical::Decimal(digits, scale), integer);
    case TRM_COLUMN_DATE:
        return make(logical::Date(), integer);
    case TRM_COLUMN_TIME:
        return make(logical::Time(false, unit_of(column.scale)), integer);
    case TRM_COLUMN_TIMESTAMP:
    case TRM_COLUMN_UTC:
        return make(logical::Timestamp(column.type == TRM_COLUMN_UTC, unit_of(column.scale)), integer);
    default:
        return make(logical::Int(static_cast<int>(column.bits), column.type == TRM_COLUMN_I64), integer);
    }
}

/* These fill zeroed bytes, and return false if the text is no such value. */
inline bool store_uuid(uint8_t *out, std::string_view text)
{
    int count = 0;
    for (unsigned char digit : text) {
        if (digit == '-')
            continue;
        if (!std::isxdigit(digit) || count == 2 * UUID_BYTES)
            return false;
        out[count / 2] = out[count / 2] * 16 + (digit & 15) + (digit > '9') * 9;
        count++;
    }
    return count == 2 * UUID_BYTES;
}

/* Sets a big-endian number in two's complement to number * factor + carry. */
inline void multiply_add(uint8_t *number, int bytes, int64_t factor, int64_t carry)
{
    for (int i = bytes; i-- > 0; carry >>= 8) {
        carry += number[i] * factor;
        number[i] = static_cast<uint8_t>(carry);
    }
}

inline bool store_decimal(uint8_t *out, int bytes, const trm_stored_column &column, std::string_view text)
{
    constexpr int64_t FACTOR_MAX = 1000000000000000;
    const int64_t sign = text.substr(0, 1) == "-" ? -1 : 1;
    text.remove_prefix(sign < 0);
    const size_t point = std::min(text.find('.'), text.size()), end = point + 1 + column.scale;
    const size_t first = std::min(text.find_first_not_of('0'), point);
    if (!point || point - first > column.digits - column.scale ||
        text.find_first_not_of('0', end) != text.npos)
        return false;
    int64_t factor = 1, digits = 0;
    for (size_t i = first; i < end; i++) {
        const unsigned digit = i < text.size() ? text[i] - '0' : 0;
        if (i == point)
            continue;
        if (digit > 9)
            return false;
        digits = digits * 10 + digit;
        factor *= 10;
        if (factor == FACTOR_MAX) {
            multiply_add(out, bytes, factor, sign * digits);
            factor = 1;
            digits = 0;
        }
    }
    multiply_add(out, bytes, factor, sign * digits);
    return true;
}

} // namespace trm_parquet

#endif
