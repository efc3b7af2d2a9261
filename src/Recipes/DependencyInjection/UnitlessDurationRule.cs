using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>
/// Rejects a duration that is configured as a number without a unit. .NET parses <c>5</c> as five days, which is a valid value for some
/// options, so this rule checks the text of the configuration setting instead of the bound value.
/// </summary>
internal sealed class UnitlessDurationRule<TOptions>(string optionsName, IConfiguration? configuration) : IValidateOptions<TOptions>
    where TOptions : class
{
    public ValidateOptionsResult Validate(string? name, TOptions options)
    {
        if (name != optionsName || configuration is null || options is not BindableOptions bound)
            return ValidateOptionsResult.Skip;

        foreach ((string option, TimeSpan? value) in DurationsOf(options))
        {
            // The last section that has the key supplied the value, unless code has changed it since.
            IConfigurationSection? setting = bound.BoundSections.Select(section => configuration.GetSection(KeyReads.Combine(section, option)))
                .LastOrDefault(static candidate => candidate.Value is not null);
            if (!TimeSpan.TryParse(setting?.Value, CultureInfo.InvariantCulture, out TimeSpan parsed) || parsed != value)
                continue;

            if (int.TryParse(setting.Value, CultureInfo.InvariantCulture, out int days) && days > 0)
            {
                return ValidateOptionsResult.Fail(OneLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"{typeof(TOptions).Name} '{name}': {option} is set to the bare number {days} (at {setting.Path}), which .NET reads as days. "
                    + $"Write \"{TimeSpan.FromSeconds(days):c}\" for {days} s, or \"{value:c}\" if you mean days.")));
            }

            if (value is { Days: >= 24 and int hours } && setting.Value.Split(':') is [var first, _, _] && !first.Contains('.', StringComparison.Ordinal))
            {
                return ValidateOptionsResult.Fail(OneLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"{typeof(TOptions).Name} '{name}': {option} begins with {hours} (at {setting.Path}), which .NET reads as days because it is "
                    + $"above 23. Write \"{TimeSpan.FromHours(hours):c}\" for {hours} hours, or \"{value:c}\" if you mean days.")));
            }
        }

        return ValidateOptionsResult.Success;
    }

    private static (string Option, TimeSpan? Value)[] DurationsOf(TOptions options) => options switch
    {
        ElectedServiceOptions o =>
            [(nameof(o.RestartDelay), o.RestartDelay), (nameof(o.GracePeriod), o.GracePeriod), (nameof(o.MaximumTerm), o.MaximumTerm)],
        ServiceRegistrationOptions o => [(nameof(o.DrainDelay), o.DrainDelay), (nameof(o.ReadinessInterval), o.ReadinessInterval)],
        LockOptions o => [(nameof(o.MaximumHoldTime), o.MaximumHoldTime)],
        ServicePickerOptions o => [(nameof(o.DownTime), o.DownTime)],
        QueueWorkerOptions o => [(nameof(o.GracePeriod), o.GracePeriod)],
        PartitionedServiceOptions o => o.Durations(),
        ScheduledJobOptions o =>
        [
            (nameof(o.GracePeriod), o.GracePeriod), (nameof(o.Timeout), o.Timeout),
            (nameof(o.RetryDelay), o.RetryDelay), (nameof(o.MaxRetryDelay), o.MaxRetryDelay),
        ],
        _ => [],
    };
}
