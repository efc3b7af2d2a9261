using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>
/// Composes the rejection reason for a rollout report. Messages that the application wrote can contain secret values, so they appear only
/// in the instance's log.
/// </summary>
internal static class ConfigurationRejection
{
    public const string SeeLog = "See the instance's log.";

    public static string WithArticle(string type) => (type[0] is 'A' or 'E' or 'I' or 'O' ? "an " : "a ") + type;

    /// <summary>Describes why options failed binding or validation.</summary>
    /// <param name="fixedMessages">The validation messages that are constant, and therefore cannot contain a configuration value.</param>
    public static string OfOptions(string options, Exception error, IEnumerable<string> fixedMessages) => error switch
    {
        OptionsValidationException invalid => $"{options} failed validation: " + string.Join(' ', invalid.Failures
            .Select(failure => fixedMessages.Contains(failure, StringComparer.Ordinal) ? failure : OfAnnotation(failure, invalid.OptionsType))
            .Distinct(StringComparer.Ordinal)),
        _ => $"Binding {options} threw {error.GetType().Name}. {SeeLog}",
    };

    private static string OfAnnotation(string failure, Type options) =>
        DotNetInternals.InvalidMembers(failure, options) is { } members ? $"{members} is invalid." : SeeLog;
}

/// <summary>A binding error whose message contains no value, and can therefore be reported.</summary>
internal sealed class UnbindableException(string message) : InvalidOperationException(OneLine(message));
