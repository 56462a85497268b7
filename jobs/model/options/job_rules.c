#include "jobs/model/options/job_rules.h"

#include <assert.h>
#include <string.h>

const trm_rule_row trm_rule_rows[TRM_RULES_COUNT] = {
    {"column-numbers", .value = {"names", "positions"}},
    {"repeated-header", .value = {"skip", "keep"}},
    {"empty-rows", .value = {"skip", "keep"}},
    {"marked-rows", .value = {"keep", "skip"}},
    {"nan", .value = {"missing", "number"}},
    {"doubtful-points", .instead = "for =decimal, give --decimal ."},
    {"written-numbers", .value = {"as-input", "plain"}},
    {"sort-text", .value = {"keep", "bad"}},
    {"join-column", .instead = "for =first, name the keys with -p left-field and -p right-field"},
    {"binary-input", .value = {"rows", "bytes"}},
    {"small-input", .instead = "for =cut, give --tasks N"},
    {"changed-file", .value = {"refuse", "warn"}},
};

static bool is_word(const char *text, size_t len, const char *word)
{
    return strlen(word) == len && memcmp(text, word, len) == 0;
}

/* Reads the setting at the start of a list. */
static trm_status read_setting(uint32_t *bit, bool *is_set, const char *list, trm_err *err)
{
    size_t name_len = strcspn(list, "=,");
    const char *value = list + name_len + (list[name_len] == '=');
    size_t value_len = strcspn(value, ",");
    for (unsigned i = 0; i < TRM_RULES_COUNT; i++) {
        const trm_rule_row *row = &trm_rule_rows[i];
        if (!is_word(list, name_len, row->name))
            continue;
        if (row->instead)
            return trm_err_set(err, TRM_EUSAGE, "the rule %s no longer exists: leave it out; %s", row->name,
                               row->instead);
        *bit = 1u << i;
        *is_set = is_word(value, value_len, row->value[1]);
        if (*is_set || is_word(value, value_len, row->value[0]))
            return TRM_OK;
        return trm_err_set(err, TRM_EUSAGE, "the rule %s has two values: write --rule %s=%s or %s=%s",
                           row->name, row->name, row->value[0], row->name, row->value[1]);
    }
    char all[TRM_RULES_TEXT_BYTES];
    trm_rules_format(all, TRM_RULES_NAMED, TRM_RULES_NAMED);
    return trm_err_set(err, TRM_EUSAGE, "there is no rule '%.*s': give --rule some of %s", (int)name_len,
                       list, all);
}

trm_status trm_rules_parse(trm_spec *spec, const char *list, trm_err *err)
{
    for (;; list++) {
        uint32_t bit = 0;
        bool is_set = false;
        trm_status status = read_setting(&bit, &is_set, list, err);
        if (status != TRM_OK)
            return status;
        spec->rules_given |= bit;
        spec->rules &= ~bit;
        if (is_set)
            spec->rules |= bit;
        list += strcspn(list, ",");
        if (!*list)
            return TRM_OK;
    }
}

void trm_rules_format(char out[TRM_RULES_TEXT_BYTES], uint32_t rules, uint32_t which)
{
    size_t len = 0;
    *out = 0;
    for (unsigned i = 0; i < TRM_RULES_COUNT; i++) {
        if (!((which & TRM_RULES_NAMED) >> i & 1))
            continue;
        const trm_rule_row *row = &trm_rule_rows[i];
        len += (size_t)snprintf(out + len, TRM_RULES_TEXT_BYTES - len, "%s%s=%s", len ? "," : "", row->name,
                                row->value[rules >> i & 1]);
        assert(len < TRM_RULES_TEXT_BYTES);
    }
}

bool trm_rules_have(uint32_t rules, const char *setting)
{
    uint32_t bit = 0;
    bool is_set = false;
    return read_setting(&bit, &is_set, setting, NULL) == TRM_OK && is_set == ((rules & bit) != 0);
}

uint32_t trm_rules_asked(const trm_spec *spec)
{
    return spec->farm || spec->queue.dir ? 0 : spec->rules;
}

uint32_t trm_rules_of_new_job(const trm_spec *spec)
{
    uint32_t rules = trm_rules_asked(spec) | TRM_RULE_WHOLE_DAYS;
    if (!trm_warning_is_allowed(&spec->warnings, "binary-input"))
        rules |= TRM_RULE_TEXT;
    if (!trm_warning_is_allowed(&spec->warnings, "time-units"))
        rules |= TRM_RULE_ONE_TIME_UNIT;
    return rules;
}
