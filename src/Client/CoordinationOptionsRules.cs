using Coordination.Protocol;

namespace Coordination.Client;

/// <summary>Validates client options, individually and in combination.</summary>
internal static class CoordinationOptionsRules
{
    private const int SendAttemptsLimit = 100;
    private const string AsDuration = " (in configuration, write 20 seconds as 00:00:20)";

    private static readonly TimeSpan MinSessionTimeout = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestSpan = TimeSpan.FromDays(1);

    /// <summary>Returns one sentence for each invalid option.</summary>
    public static IEnumerable<string> Violations(CoordinationOptions options)
    {
        // The other rules quote values, so they run only if no value is a file's content.
        string[] pasted = [.. OptionsWithContent(options).Select(static name => $"{name} {PastedContent.Refusal}.")];
        return pasted.Length > 0 ? pasted : InvalidValues(options);
    }

    public static string? FirstViolation(CoordinationOptions options) => Violations(options).FirstOrDefault();

    private static IEnumerable<string> OptionsWithContent(CoordinationOptions options)
    {
        (string Name, string? Value)[] paths =
        [
            ("Tls.CertificateFile", options.Tls.CertificateFile), ("Tls.KeyFile", options.Tls.KeyFile),
            ("Tls.AuthoritiesFile", options.Tls.AuthoritiesFile), (nameof(options.RecoveryDirectory), options.RecoveryDirectory),
            (nameof(options.FallbackDirectory), options.FallbackDirectory),
        ];
        (string Name, string? Value)[] texts =
        [
            (nameof(options.ConnectionString), options.ConnectionString), (nameof(options.SharedServicesPath), options.SharedServicesPath),
            ("Tls.ServerName", options.Tls.ServerName), ("Sasl.UserName", options.Sasl.UserName),
            ("Sasl.ServiceName", options.Sasl.ServiceName), ("Sasl.ServerName", options.Sasl.ServerName),
        ];
        foreach ((string name, string? value) in paths)
        {
            if (PastedContent.IsContentInsteadOfPath(value))
                yield return name;
        }

        foreach ((string name, string? value) in texts)
        {
            if (PastedContent.IsContent(value))
                yield return name;
        }
    }

    private static IEnumerable<string> InvalidValues(CoordinationOptions options)
    {
        if (options.ConnectionString.Length > 0 && ParseError(options) is { } error)
            yield return $"{nameof(options.ConnectionString)}: {error}";
        if (options.SessionTimeout < MinSessionTimeout || options.SessionTimeout > LongestSpan)
            yield return $"{nameof(options.SessionTimeout)} must be between 100 ms and 1 day{AsDuration}, but is "
                + $"{DurationText.Of(options.SessionTimeout)}.";
        if (options.ConnectTimeout <= TimeSpan.Zero || options.ConnectTimeout > LongestSpan)
            yield return $"{nameof(options.ConnectTimeout)} must be positive and at most 1 day{AsDuration}, but is "
                + $"{DurationText.Of(options.ConnectTimeout)}.";
        if (options.OperationTimeout <= TimeSpan.Zero || options.OperationTimeout > LongestSpan)
            yield return $"{nameof(options.OperationTimeout)} must be positive and at most 1 day{AsDuration}, but is "
                + $"{DurationText.Of(options.OperationTimeout)}.";
        if (options.MaxSendAttempts is < 1 or > SendAttemptsLimit)
            yield return Invariant($"{nameof(options.MaxSendAttempts)} must be between 1 and {SendAttemptsLimit}, but is {options.MaxSendAttempts}.");
        if (options.LostSafetyMargin < TimeSpan.Zero)
            yield return $"{nameof(options.LostSafetyMargin)} must not be negative.";
        else if (options.LostSafetyMargin > TimeSpan.FromSeconds(1) && options.LostSafetyMargin > options.SessionTimeout / 3)
            yield return $"{nameof(options.LostSafetyMargin)} must not exceed a third of {nameof(options.SessionTimeout)} or 1 s, "
                + $"whichever is greater{AsDuration}, but is {DurationText.Of(options.LostSafetyMargin)}.";
        if (options.QuorumConfirmationAge is { } age && (age < TimeSpan.Zero || age > LongestSpan))
            yield return $"{nameof(options.QuorumConfirmationAge)} must be between 0 and 1 day{AsDuration}, but is {DurationText.Of(age)}.";
        if (options.MaxReplySize < 1024)
            yield return $"{nameof(options.MaxReplySize)} must be at least 1024 bytes.";
        if (options.MaxRequestSize < 1024)
            yield return $"{nameof(options.MaxRequestSize)} must be at least 1024 bytes.";
        if (!options.Tls.Enabled && (options.Tls.CertificateFile ?? options.Tls.AuthoritiesFile) is not null)
            yield return $"{nameof(options.Tls)} has certificate files but is "
                + "not enabled. Set Tls.Enabled to true, or remove the file settings.";
        if (options.Tls is { Enabled: true, KeyFile: not null, CertificateFile: null })
            yield return "Tls.KeyFile is set without a certificate. Set Tls.CertificateFile, for example to 'client.pem'.";
        if (!Enum.IsDefined(options.DefaultAccess))
            yield return $"{nameof(options.DefaultAccess)} must be Everyone, Creator or CreatorAndReaders, but is {options.DefaultAccess}.";
        if (options.SharedServicesPath is { } shared && ZnodePath.Violation(shared) is { } reason)
            yield return $"{nameof(options.SharedServicesPath)} '{shared}' is not a valid znode path: {reason}.";
        foreach (string violation in options.Sasl.Violations())
            yield return violation;
        foreach (CoordinationCredential credential in options.Credentials)
        {
            if ((credential is null ? CoordinationCredential.MissingData : credential.Violation()) is { } violation)
                yield return $"{nameof(options.Credentials)}: {violation}";
        }
    }

    private static string? ParseError(CoordinationOptions options)
    {
        try
        {
            ConnectionStringParser.Parse(options.ConnectionString, options.AllowUnusualChroot);
            return null;
        }
        catch (FormatException e)
        {
            return e.Message;
        }
    }
}
