using Coordination.Protocol;
using Coordination.Server.Configuration;

namespace Coordination.Server;

public sealed partial class CoordinationServerOptions
{
    /// <summary>Checks that all values are in range and consistent with each other.</summary>
    /// <exception cref="ServerConfigurationException">A value is invalid. The message names the setting and the allowed values.</exception>
    public void Validate()
    {
        ConfigurationReport report = new("", Warnings);
        foreach (ServerSetting setting in ServerSettings.Supported)
        {
            string value = setting.Show(this);
            if (setting.IsPasted(value))
                report.Refuse($"{setting.Key} {PastedContent.Refusal}");
            else if (!setting.Accepts(value))
                report.Refuse($"{setting.Key} is {value} but must be {setting.Range}");
        }

        // Stop here if a value is out of range, because the consistency checks do arithmetic on the values.
        report.ThrowIfRefused();
        CheckConsistency(report);
        report.ThrowIfRefused();
    }

    internal void CheckConsistency(ConfigurationReport report)
    {
        report.Require(EffectiveMinSessionTimeout >= TimeSpan.FromMilliseconds(1), "minSessionTimeout must be at least 1 ms");
        report.Require(
            EffectiveMinSessionTimeout <= EffectiveMaxSessionTimeout,
            Invariant($"minSessionTimeout ({EffectiveMinSessionTimeout.TotalMilliseconds} ms) must not exceed maxSessionTimeout ")
            + Invariant($"({EffectiveMaxSessionTimeout.TotalMilliseconds} ms)"));
        report.Require(EffectiveMaxSessionTimeout.TotalMilliseconds <= int.MaxValue, "maxSessionTimeout must be at most 2147483647 ms");
        report.Require(MaxEphemeralBytes is null or >= 1024, "coordination.maxEphemeralBytesPerSession must be at least 1024, or -1");
        report.Require(DiskReserve is null or >= 0, "coordination.diskReserveInKb must be 0 or more, or -1");
        report.Require(MemoryLimit is null or 0 or >= 1 << 20, "coordination.memoryLimitInKb must be at least 1024, or 0, or -1");
        report.Require(LogPreallocation % 1024 == 0, "preAllocSize must be a whole number of KiB");
        PathValue.CheckVariables(this, report);
        report.Refuse(Tls.Violation());
        report.Refuse(Security.Violation(ExpectsTls));
        foreach (SettingGroup group in ServerSettings.Groups)
            report.Collect(() => group.Check?.Invoke(this, report));
    }
}
