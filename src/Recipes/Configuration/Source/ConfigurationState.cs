using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

internal enum ConfigurationOrigin
{
    None,
    FallbackFile,
    Server,
}

/// <summary>Everything that a provider knows about its values. Each method computes the next state and has no other effect.</summary>
internal sealed record ConfigurationState
{
    /// <summary>The values in effect, including keys that the application has set itself.</summary>
    public ConfigurationValues Values { get; init; } = ConfigurationValues.Empty;

    public ConfigurationOrigin Origin { get; init; }

    /// <summary>The latest snapshot that was accepted from the server.</summary>
    public ConfigurationValues? Accepted { get; init; }

    /// <summary>The latest values that the application did not reject.</summary>
    public ConfigurationValues Approved { get; init; } = ConfigurationValues.Empty;

    /// <summary>The values that were last written to the fallback file.</summary>
    public ConfigurationValues? Saved { get; init; }

    /// <summary>The values to write to the fallback file once the application approves them.</summary>
    public ConfigurationValues? Unsaved { get; init; }

    /// <inheritdoc cref="ConfigurationRead.IsEmptied"/>
    public bool IsEmptied { get; init; }

    /// <summary>The values that approval would write to the fallback file. Those of a missing or new root never replace the saved ones.</summary>
    public ConfigurationValues? ToSave => Unsaved is { Keys.IsEmpty: false } || IsEmptied ? Unsaved : null;

    /// <summary>Why the values in effect may differ from the server's.</summary>
    public Exception? Failure { get; init; }

    /// <summary>Whether the values have changed since the first load returned.</summary>
    public bool HasChanged { get; init; }

    public bool IsRootLost { get; init; }

    /// <summary>Whether the server or the fallback file has supplied any key.</summary>
    public bool HasValuesToKeep { get; init; }

    /// <summary>Whether the first load has returned.</summary>
    public bool HasStarted { get; init; }

    /// <summary>Takes the values that were read, or keeps the current ones and records why.</summary>
    public ConfigurationState After(ConfigurationRead read, ConfigurationRules rules)
    {
        if (LosesRoot(read, rules))
            return this with { IsRootLost = true, Failure = new ZnodeNotFoundException(rules.Root) };
        if (read.Error is { } error)
            return this with { IsRootLost = false, Failure = error };

        bool isNew = read.HasChanges || Origin != ConfigurationOrigin.Server;
        if (isNew && rules.Validate(read.Values) is { } invalid)
            return this with { IsRootLost = false, Failure = invalid };
        return Accepting(read.Values) with { Unsaved = isNew ? read.Values : Unsaved, IsEmptied = read.IsEmptied };
    }

    public ConfigurationState Accepting(ConfigurationValues values) => this with
    {
        Values = values,
        Origin = ConfigurationOrigin.Server,
        Accepted = values,
        Unsaved = values,
        Failure = null,
        IsRootLost = false,
        HasValuesToKeep = !values.Keys.IsEmpty,
    };

    /// <summary>Uses the fallback file's values, or none, in place of the server's.</summary>
    public ConfigurationState FallingBack(ConfigurationValues? file, Exception failure) => this with
    {
        Values = file ?? ConfigurationValues.Empty,
        Origin = file is null ? ConfigurationOrigin.None : ConfigurationOrigin.FallbackFile,
        Unsaved = null,
        Failure = failure,
        HasValuesToKeep = file is not null,
    };

    /// <summary>
    /// Restores the state from before a recursive delete of the root, whose child deletions were applied as ordinary changes. An optional
    /// source restores only its fallback file.
    /// </summary>
    public ConfigurationState UndoingDeletions(ConfigurationValues inEffect, ConfigurationValues? saved, ConfigurationRules rules)
    {
        ConfigurationState next = this with { Saved = saved ?? Saved, Unsaved = null };
        if (rules.IsOptional || inEffect == Values)
            return next;
        return next with { Values = inEffect, HasValuesToKeep = HasValuesToKeep || !inEffect.Keys.IsEmpty };
    }

    /// <summary>Records that the application uses the values.</summary>
    public ConfigurationState Approving() => this with { Approved = Values, Saved = ToSave ?? Saved, Unsaved = null };

    private bool LosesRoot(ConfigurationRead read, ConfigurationRules rules)
    {
        if (read.HasRoot)
            return IsRootLost && read.HasOnlyEmptyRoots;
        if (rules.IsOptional)
            return false;
        return rules.RequiresRoot || HasValuesToKeep;
    }
}

/// <summary>The result of reading the znodes.</summary>
/// <param name="HasChanges">Whether the values differ from those in effect.</param>
/// <param name="Error">Why the values cannot be used, or null.</param>
internal sealed record ConfigurationRead(ConfigurationValues Values, bool HasChanges, bool HasRoot, bool HasOnlyEmptyRoots, Exception? Error)
{
    /// <summary>Whether a lack of values means that they were removed from a root that still exists.</summary>
    public bool IsEmptied { get; init; }
}

/// <param name="RequiresRoot">Whether a missing root is a failure even if there are no values to keep.</param>
/// <param name="Validate">Returns why values are invalid, or null.</param>
internal sealed record ConfigurationRules(ZnodePath Root, bool IsOptional, bool RequiresRoot, Func<ConfigurationValues, Exception?> Validate);
