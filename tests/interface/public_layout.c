/* Prints the layout of the public structs and the values of the constants, for whichever trireme.h it is
 * compiled with. It lists what the releases had; reserved words may be given to new fields. */
#include <stdio.h>
#include <trireme.h>

#define SIZE(type) printf("%s: %zu bytes\n", #type, sizeof(type))
#define FIELD(type, name)                                                                                    \
    printf("%s.%s: %zu bytes at %zu\n", #type, #name, sizeof(((type *)0)->name), offsetof(type, name))
#define VALUE(name) printf("%s = %llu\n", #name, (unsigned long long)(name))

int main(void)
{
#if TRM_ABI == 1
    SIZE(trm_record);
    FIELD(trm_record, data);
    FIELD(trm_record, len);
    FIELD(trm_record, offset);
    FIELD(trm_record, path);
    FIELD(trm_record, index);
    FIELD(trm_record, tasks);
    SIZE(trm_fold);
    FIELD(trm_fold, state_bytes);
    FIELD(trm_fold, init);
    FIELD(trm_fold, add);
    FIELD(trm_fold, merge);
    SIZE(trm_param);
    FIELD(trm_param, name);
    FIELD(trm_param, type);
    FIELD(trm_param, value);
    FIELD(trm_param, help);
    FIELD(trm_param, min);
    FIELD(trm_param, max);
    SIZE(trm_job);
    FIELD(trm_job, magic);
    FIELD(trm_job, abi);
    FIELD(trm_job, struct_bytes);
    FIELD(trm_job, name);
    FIELD(trm_job, help);
    FIELD(trm_job, params);
    FIELD(trm_job, counters);
    FIELD(trm_job, input);
    FIELD(trm_job, record_bytes);
    FIELD(trm_job, setup);
    FIELD(trm_job, map);
    FIELD(trm_job, cleanup);
    FIELD(trm_job, fold);
    FIELD(trm_job, combine);
    FIELD(trm_job, reduce);
    FIELD(trm_job, partition);
    FIELD(trm_job, partitioner);
    FIELD(trm_job, compare);
    FIELD(trm_job, finish);
    FIELD(trm_job, output);
    FIELD(trm_job, key_type);
    FIELD(trm_job, value_type);
    SIZE(trm_key);
    FIELD(trm_key, data);
    FIELD(trm_key, len);
    VALUE(TRM_INPUT_LINES);
    VALUE(TRM_INPUT_FIXED);
    VALUE(TRM_INPUT_FILES);
    VALUE(TRM_INPUT_NONE);
    VALUE(TRM_INPUT_BLOCKS);
    VALUE(TRM_OUTPUT_TEXT);
    VALUE(TRM_OUTPUT_PAIRS);
    VALUE(TRM_OUTPUT_RAW);
    VALUE(TRM_BYTES);
    VALUE(TRM_U64);
    VALUE(TRM_I64);
    VALUE(TRM_F64);
    VALUE(TRM_PARAM_STRING);
    VALUE(TRM_PARAM_INT);
    VALUE(TRM_PARAM_SIZE);
    VALUE(TRM_PARAM_DOUBLE);
    VALUE(TRM_PARAM_BOOL);
    VALUE(TRM_PARTITION_HASH);
    VALUE(TRM_PARTITION_RANGE);
    VALUE(TRM_ABI);
    VALUE(TRM_JOB_MAGIC);
    VALUE(TRM_KEY_BYTES_MAX);
    VALUE(TRM_FOLD_BYTES_MAX);
    VALUE(TRM_COUNTERS_MAX);
    VALUE(TRM_PARAMS_MAX);
    VALUE(TRM_RECORD_PAD_BYTES);
#else
    FIELD(trm_task, index);
    FIELD(trm_task, count);
    FIELD(trm_task, source);
    FIELD(trm_task, reducing);
    SIZE(trm_record);
    FIELD(trm_record, data);
    FIELD(trm_record, value);
    FIELD(trm_record, len);
    FIELD(trm_record, key);
    FIELD(trm_record, key_len);
    FIELD(trm_record, source);
    FIELD(trm_record, path);
    FIELD(trm_record, offset);
    SIZE(trm_source);
    FIELD(trm_source, from);
    FIELD(trm_source, map);
    FIELD(trm_source, value);
    FIELD(trm_source, fold);
    FIELD(trm_source, combine);
    FIELD(trm_source, input);
    FIELD(trm_source, lines);
    FIELD(trm_source, bytes);
    FIELD(trm_source, begin);
    FIELD(trm_source, end);
    SIZE(trm_output);
    FIELD(trm_output, file);
    FIELD(trm_output, to);
    FIELD(trm_output, key);
    FIELD(trm_output, value);
    FIELD(trm_output, format);
    FIELD(trm_output, header);
    SIZE(trm_job);
    FIELD(trm_job, abi);
    FIELD(trm_job, bytes);
    FIELD(trm_job, name);
    FIELD(trm_job, help);
    FIELD(trm_job, in);
    FIELD(trm_job, out);
    FIELD(trm_job, side);
    FIELD(trm_job, totals);
    FIELD(trm_job, key);
    FIELD(trm_job, setup);
    FIELD(trm_job, cleanup);
    FIELD(trm_job, reduce);
    FIELD(trm_job, sorted);
    FIELD(trm_job, configure);
    VALUE(TRM_LINE);
    VALUE(TRM_BLOCK);
    VALUE(TRM_FILE);
    VALUE(TRM_NONE);
    VALUE(TRM_CSV);
    VALUE(TRM_TEXT);
    VALUE(TRM_PAIRS);
    VALUE(TRM_RAW);
    VALUE(TRM_TEXT_CSV);
    VALUE(TRM_TEXT_JSON);
    VALUE(TRM_DECLARE_JOB);
    VALUE(TRM_DECLARE_U64);
    VALUE(TRM_DECLARE_I64);
    VALUE(TRM_DECLARE_F64);
    VALUE(TRM_DECLARE_BOOL);
    VALUE(TRM_DECLARE_STRING);
    VALUE(TRM_DECLARE_DRIVER);
    VALUE(TRM_ABI);
    VALUE(TRM_KEY_BYTES_MAX);
    VALUE(TRM_FOLD_BYTES_MAX);
    VALUE(TRM_PAD_BYTES);
    VALUE(TRM_SOURCES_MAX);
    VALUE(TRM_OUTPUTS_MAX);
    VALUE(TRM_SIDES_MAX);
    VALUE(TRM_TOTALS_MAX);
    VALUE(TRM_JOBS_MAX);
#endif
    return 0;
}
