using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using Coordination.Recipes;

namespace Coordination.AspNetCore;

/// <summary>A lock name with placeholders, such as <c>orders/{id}</c>, and how long to wait for the lock.</summary>
internal sealed class LockTemplate
{
    public const int DefaultTimeoutMilliseconds = 1000;

    /// <summary>Literal text at even indexes, and the names of placeholders at odd indexes.</summary>
    private readonly string[] _parts;

    public LockTemplate(string template, TimeSpan timeout, TimeSpan? maximumHoldTime)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(template);
        if (timeout != System.Threading.Timeout.InfiniteTimeSpan)
            ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.Zero);
        if (template.Split('/').Contains(""))
        {
            throw new ArgumentException(
                OneLine($"The lock name '{template}' has a leading, trailing or repeated slash. Write it like 'orders/{{id}}'."),
                nameof(template));
        }

        _parts = template.Split('{', '}');
        string rejoined = string.Concat(_parts.Select(static (part, index) => index % 2 == 0 ? part : $"{{{part}}}"));
        if (rejoined != template)
            throw new ArgumentException(OneLine($"The braces in the lock name '{template}' do not match."), nameof(template));
        Text = template;
        Timeout = timeout;
        MaximumHoldTime = LockOptions.CheckHoldTime(maximumHoldTime);
    }

    public string Text { get; }

    public TimeSpan Timeout { get; }

    public TimeSpan? MaximumHoldTime { get; }

    /// <summary>Calls the results of <see cref="Bind"/>.</summary>
    public static RequiredLock[] Fill(IReadOnlyList<Func<IList<object?>, RequiredLock>> names, IList<object?> arguments)
    {
        var required = new RequiredLock[names.Count];
        for (int i = 0; i < required.Length; i++)
            required[i] = names[i](arguments);
        return required;
    }

    /// <summary>Finds a parameter of the handler for each placeholder.</summary>
    /// <returns>A function that builds the lock name from the handler's arguments.</returns>
    /// <exception cref="InvalidOperationException">A placeholder matches no parameter of a supported type.</exception>
    public Func<IList<object?>, RequiredLock> Bind(MethodInfo handler, string? endpoint)
    {
        string subject = $"The lock '{Text}' of the endpoint '{endpoint}'";
        Placeholder[] placeholders =
            [.. _parts.Where(static (_, index) => index % 2 == 1).Select(name => Placeholder.Find(name, handler, subject))];
        return arguments =>
        {
            var name = new DefaultInterpolatedStringHandler(0, 0, CultureInfo.InvariantCulture, stackalloc char[256]);
            name.AppendLiteral(_parts[0]);
            for (int i = 0; i < placeholders.Length; i++)
            {
                if (placeholders[i].Format(arguments) is not { } value)
                    return new("", this, InvalidPlaceholder: _parts[(2 * i) + 1]);
                name.AppendLiteral(value);
                name.AppendLiteral(_parts[(2 * i) + 2]);
            }

            return new(name.ToStringAndClear(), this);
        };
    }
}

/// <summary>A lock that one request needs.</summary>
/// <param name="InvalidPlaceholder">The placeholder whose value cannot be part of a lock name, if any.</param>
internal sealed record RequiredLock(string Name, LockTemplate Template, string? InvalidPlaceholder = null);
